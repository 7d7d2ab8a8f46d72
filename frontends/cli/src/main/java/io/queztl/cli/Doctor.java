package io.queztl.cli;

import io.queztl.api.spec.AcceleratorChoice;
import io.queztl.base.CommandException;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.DataFolder;
import io.queztl.base.files.Home;
import io.queztl.base.files.RuntimeFolder;
import io.queztl.base.process.HostSupport;
import io.queztl.devices.vfio.HostPci;
import io.queztl.runner.cpu.AcceleratorPolicy;
import io.queztl.runner.cpu.HostKvm;
import io.queztl.runner.cpu.SelectedAccelerator;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/** Checks what VMs need from this host. */
public final class Doctor {
    private static final long LITTLE_ROOM = 2L << 30;
    private static final Duration LIMIT = Duration.ofSeconds(45);

    private final Home home;
    private final List<Finding> findings = new ArrayList<>();

    /** The result of a check. */
    public enum State {
        /** Nothing is missing. */
        GOOD,
        /** VMs run, but not all of them, or slower. */
        LACKING,
        /** No VM runs. */
        BAD
    }

    /**
     * One check.
     *
     * @param topic what was checked, in a word or two
     * @param message the result, and the remedy
     */
    public record Finding(State state, String topic, String message) {}

    private Doctor(Home home) {
        this.home = home;
    }

    /** Runs all checks. */
    public static List<Finding> check(Home home) {
        Doctor doctor = new Doctor(home);
        String problem = HostSupport.problem();
        if (problem != null) {
            return List.of(new Finding(State.BAD, "host", problem));
        }
        doctor.java();
        doctor.folders();
        doctor.nativeMode();
        doctor.kvm();
        doctor.findings.addAll(GuestChecks.run(home, LIMIT));
        doctor.findings.addAll(IommuFindings.of(HostPci.ofHost()));
        return List.copyOf(doctor.findings);
    }

    private void add(State state, String topic, String message) {
        findings.add(new Finding(state, topic, message));
    }

    private void java() {
        String problem = SelectedAccelerator.machineCodeProblem();
        add(State.GOOD, "Java", Runtime.version() + " in " + System.getProperty("java.home"));
        add(
                problem == null ? State.GOOD : State.LACKING,
                "software CPU",
                problem == null
                        ? "hot code becomes machine code"
                        : "hot code becomes bytecode, which is slower, since " + problem);
    }

    private void folders() {
        try {
            Path cache = CacheFolder.of(home).folder("");
            long free = cache.toFile().getUsableSpace();
            add(
                    free < LITTLE_ROOM ? State.LACKING : State.GOOD,
                    "disk space",
                    "%d MiB are free for images in %s".formatted(free >> 20, cache));
            Path data = DataFolder.createPrivate(DataFolder.of(home));
            add(
                    Files.isWritable(data) ? State.GOOD : State.LACKING,
                    "stored VMs",
                    (Files.isWritable(data) ? "in " : "cannot write to ") + data);
            findings.add(HoleFindings.ofData(data));
            findings.add(HoleFindings.ofCache(cache));
            add(State.GOOD, "sockets", "in " + RuntimeFolder.of(home).path());
        } catch (IOException | CommandException e) {
            add(State.BAD, "folders", String.valueOf(e.getMessage()).replaceFirst("[.]$", ""));
        }
    }

    private void nativeMode() {
        String problem = SelectedAccelerator.nativeModeProblem();
        add(
                problem == null ? State.GOOD : State.LACKING,
                "native mode",
                problem == null
                        ? "long stretches of user code run natively, in a sandbox"
                        : "not available, so large programs run up to 5 times slower: " + problem);
    }

    private void kvm() {
        String trouble = HostKvm.of(home).trouble();
        add(
                trouble == null ? State.GOOD : State.LACKING,
                "KVM",
                trouble == null ? "it has passed its self-test" : trouble);
        try {
            AcceleratorChoice choice = AcceleratorPolicy.byVariable(home);
            boolean automatic = choice == AcceleratorChoice.AUTO;
            boolean kvm = automatic ? trouble == null : choice == AcceleratorChoice.KVM;
            add(
                    State.GOOD,
                    "accelerator",
                    (kvm ? "VMs run under KVM" : "VMs run on the software CPU")
                            + (automatic
                                    ? " by default"
                                    : ", as " + AcceleratorPolicy.VARIABLE + " says"));
        } catch (CommandException e) {
            add(State.BAD, "accelerator", String.valueOf(e.getMessage()).replaceFirst("[.]$", ""));
        }
    }
}
