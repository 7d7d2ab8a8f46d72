package io.queztl.cli;

import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import io.queztl.cli.report.BugReport;
import io.queztl.cli.report.ReportFile;
import io.queztl.linux.Redaction;
import io.queztl.runner.ExitStatus;
import java.io.IOException;
import java.util.Base64;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** {@code queztl doctor}: prints the findings of {@link Doctor}, or writes a {@link BugReport}. */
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

    @Option(names = "--report", arity = "0..1", paramLabel = "FILE", description = ReportFile.HELP)
    private @Nullable String report;

    /** For {@code queztl appliance doctor}, which receives the output of this command as text. */
    @Option(names = "--report-as-base64", hidden = true)
    private boolean base64;

    DoctorCommand(Home home, HostIo io) {
        this.home = home;
        this.io = io;
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        if (base64) {
            io.lines().println(Base64.getEncoder().encodeToString(collect()));
            return ExitStatus.OK;
        }
        if (report != null) {
            new ReportFile(report, io).write(collect());
            return ExitStatus.OK;
        }
        List<Doctor.Finding> findings = Doctor.check(home);
        io.lines().print(text(findings));
        return findings.stream().anyMatch(each -> each.state() == Doctor.State.BAD)
                ? ExitStatus.HOST
                : ExitStatus.OK;
    }

    private byte[] collect() throws IOException, InterruptedException {
        return BugReport.collect(
                home,
                () -> text(Doctor.check(home)),
                BugReport.PATIENCE,
                clause -> io.err().println("queztl: warning: " + clause + "."));
    }

    private static String text(List<Doctor.Finding> findings) {
        return findings.stream().map(DoctorCommand::line).collect(Collectors.joining());
    }

    private static String line(Doctor.Finding finding) {
        String sign =
                switch (finding.state()) {
                    case GOOD -> "ok";
                    case LACKING -> "--";
                    case BAD -> "!!";
                };
        return "%s  %-13s %s.%n"
                .formatted(sign, finding.topic(), Redaction.apply(finding.message()));
    }
}
