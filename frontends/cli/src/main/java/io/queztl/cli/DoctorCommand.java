package io.queztl.cli;

import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import io.queztl.runner.ExitStatus;
import java.io.PrintStream;
import java.util.List;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;

/** {@code queztl doctor}: prints the findings of {@link Doctor}. */
@Command(
        name = "doctor",
        description = {
            "Checks what VMs need from this host: KVM, folders, packages. The exit"
                    + " status is 4 if no VM can run here."
        },
        mixinStandardHelpOptions = true)
public final class DoctorCommand implements Callable<Integer> {
    private final Home home;
    private final HostIo io;

    DoctorCommand(Home home, HostIo io) {
        this.home = home;
        this.io = io;
    }

    @Override
    public Integer call() {
        PrintStream out = io.lines();
        List<Doctor.Finding> findings = Doctor.check(home);
        for (Doctor.Finding each : findings) {
            String sign =
                    switch (each.state()) {
                        case GOOD -> "ok";
                        case LACKING -> "--";
                        case BAD -> "!!";
                    };
            out.printf("%s  %-13s %s.%n", sign, each.topic(), each.message());
        }
        return findings.stream().anyMatch(each -> each.state() == Doctor.State.BAD)
                ? ExitStatus.HOST
                : ExitStatus.OK;
    }
}
