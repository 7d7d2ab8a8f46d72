package io.queztl.base.process;

import io.queztl.base.files.Home;
import io.queztl.linux.OwnProcess;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Builds the other processes of Queztl, with the environment of a {@link Home}. After a start by
 * the script {@code queztl}, each gets the Java, the JVM options and the AOT cache of this process;
 * otherwise {@link ClassPathJvm} provides them.
 */
public final class QueztlProgram {
    /** The system property that names the folder of a worker's pool. */
    public static final String POOL = "queztl.pool";

    /** The system property of a run that the JVM records for the AOT cache. */
    public static final String TRAINING = "queztl.training";

    /** The system property of a runner that is started before its VM is known. */
    public static final String STANDBY = "queztl.standby";

    /** The system property of a runner that runs the kernels of another node's guest. */
    public static final String LENDER = "queztl.lender";

    /** The system property of a runner that is one node of another member's VM. */
    public static final String VM_NODE = "queztl.vmNode";

    /** The system property of a runner that only tests KVM. */
    public static final String KVM_TEST = "queztl.kvmTest";

    private static final String MAIN = "io.queztl.cli.Main";
    private static final String RUNNER = "io.queztl.runner.RunnerMain";

    /** The JVM accepts an AOT cache only with the main module that it was trained with. */
    private static final String RUNNER_IN_MAIN_MODULE = "io.queztl.cli.RunnerEntry";

    private static final String LINK = "io.queztl.node.link.LinkMain";
    private static final String LINK_IN_MAIN_MODULE = "io.queztl.cli.LinkEntry";

    /** The script {@code queztl} adds this for the daemon, whose jars no other command needs. */
    private static final String DAEMON_MODULE = "--add-modules=io.queztl.daemon";

    /**
     * For the daemon and the link; the script gives them to commands without a guest, too. With the
     * options that suit guests' code, C2 took a third of a member's CPU time. So it waits longer,
     * except for the callers of the intrinsics of AES-GCM: only its code uses the CPU's AES
     * instructions.
     */
    private static final List<String> SERVICE_OPTIONS =
            List.of(
                    "-XX:Tier4InvocationThreshold=100000",
                    "-XX:Tier4MinInvocationThreshold=12000",
                    "-XX:Tier4CompileThreshold=300000",
                    "-XX:Tier4BackEdgeThreshold=800000",
                    "-XX:C1MaxInlineSize=12",
                    "-XX:TypeProfileLevel=0",
                    compiledEarly("GHASH::update"),
                    compiledEarly("CounterMode::crypt"),
                    compiledEarly("GaloisCounterMode::implGCMCrypt"));

    /** The script adds these for a command that runs no guest itself. */
    private static final List<String> CLIENT_OPTIONS =
            List.of(
                    "-XX:CompilationMode=quick-only",
                    "-XX:Tier3InvocationThreshold=2000",
                    "-XX:Tier3MinInvocationThreshold=1000",
                    "-XX:Tier3CompileThreshold=15000",
                    "-XX:UserThreadWaitAttemptsAtExit=0");

    private static final List<String> LINK_HEAP = List.of("-Xms16m", "-Xmn8m");

    /** Forks would share the file with the JVM's counters. */
    private static final String FORKABLE = "-XX:+PerfDisableSharedMem";

    /** Prefixes of the options that are for this process alone. */
    private static final List<String> NOT_INHERITED =
            List.of(
                    "-XX:AOTMode=",
                    "-XX:AOTConfiguration=",
                    "-D" + TRAINING + "=",
                    "-D" + POOL + "=",
                    "-D" + STANDBY + "=",
                    DAEMON_MODULE);

    /** What a standby runner warms up for; the values of {@link #STANDBY}. */
    public enum Standby {
        MIGRATION,
        START
    }

    private QueztlProgram() {}

    private static String compiledEarly(String method) {
        return "-XX:CompileCommand=CompileThresholdScaling,com.sun.crypto.provider."
                + method
                + ",0.01";
    }

    /** Whether the JVM records this process for the AOT cache. */
    public static boolean isTraining() {
        return System.getProperty(TRAINING) != null;
    }

    /** Returns a runner, which reads a launch request from its standard input. */
    public static ProcessBuilder runner(Home home) {
        return builder(home, RUNNER_IN_MAIN_MODULE, RUNNER);
    }

    /** Whether a process was started as a {@link #runner}. */
    public static boolean isRunner(ProcessHandle process) {
        return ProcessText.commandLine(process).stream()
                .anyMatch(
                        each -> each.equals(RUNNER) || each.endsWith("/" + RUNNER_IN_MAIN_MODULE));
    }

    /** Returns a runner without a VM, which lends the GPU's simulator to another node. */
    public static ProcessBuilder gpuLender(Home home) {
        ProcessBuilder builder = runner(home);
        builder.command().add(1, "-D" + LENDER + "=true");
        return builder;
    }

    /** Returns a runner without a VM of its own, which becomes a node of another member's VM. */
    public static ProcessBuilder vmNode(Home home) {
        ProcessBuilder builder = runner(home);
        builder.command().add(1, "-D" + VM_NODE + "=true");
        return builder;
    }

    /** Returns a runner without a VM, which caches the result of KVM's self-test and exits. */
    public static ProcessBuilder kvmTest(Home home) {
        ProcessBuilder builder = runner(home);
        builder.command().add(1, "-D" + KVM_TEST + "=true");
        return builder;
    }

    /** Returns a runner that warms up until it receives a launch request. */
    public static ProcessBuilder standbyRunner(Home home, Standby purpose) {
        ProcessBuilder builder = runner(home);
        builder.command().add(1, "-D" + STANDBY + "=" + purpose);
        if (purpose == Standby.START) {
            builder.command().add(1, FORKABLE);
        }
        return builder;
    }

    /**
     * Returns a worker of the pool in {@code folder}. It repeats this process's command even on a
     * class path, since the key of a pool covers that path.
     */
    public static ProcessBuilder poolWorker(Home home, Path folder) {
        List<String> own = ownCommand();
        ProcessBuilder builder =
                own == null ? fromClassPath(home, MAIN) : HostProgram.builder(own, home);
        builder.command().add(1, "-D%s=%s".formatted(POOL, folder));
        builder.command().add("pool");
        return builder;
    }

    /** Returns the link of a cluster's member, which needs less heap than a VM's process. */
    public static ProcessBuilder link(Home home) {
        ProcessBuilder builder = builder(home, LINK_IN_MAIN_MODULE, LINK);
        // After the options that they override, so that a daemon that the link starts has those.
        int young = builder.command().indexOf("-Xmn64m");
        if (young >= 0) {
            builder.command().addAll(young + 1, LINK_HEAP);
        }
        builder.command().addAll(1, SERVICE_OPTIONS);
        return builder;
    }

    /** Returns a command of the command line. */
    public static ProcessBuilder command(Home home, List<String> arguments) {
        ProcessBuilder builder = builder(home, MAIN, MAIN);
        builder.command().addAll(arguments);
        return builder;
    }

    /** Returns a daemon that exits when it is idle. */
    public static ProcessBuilder daemon(Home home) {
        ProcessBuilder builder = builder(home, MAIN, MAIN);
        List<String> command = builder.command();
        int path = command.indexOf("--module-path");
        if (path >= 0) {
            String jars = command.get(path + 1);
            command.set(path + 1, jars + ":" + jars + "/daemon");
            command.add(path + 2, DAEMON_MODULE);
        }
        AotCache.useDaemons(command, home);
        command.addAll(1, SERVICE_OPTIONS);
        command.addAll(List.of("daemon", "--idle"));
        return builder;
    }

    /** Returns a module path without the daemon's jars. */
    public static String withoutDaemon(String path) {
        return path.replaceFirst(":[^:]*/dist/daemon$", "");
    }

    /**
     * Whether the script {@code queztl} has started this JVM, or one that passed its options on.
     */
    static boolean isMainModule() {
        String main = System.getProperty("jdk.module.main.class");
        return MAIN.equals(main) || LINK_IN_MAIN_MODULE.equals(main);
    }

    private static ProcessBuilder builder(Home home, String moduleMain, String classPathMain) {
        List<String> command = isMainModule() ? ownCommand() : null;
        if (command == null) {
            return fromClassPath(home, classPathMain);
        }
        command.add(command.removeLast().replace(MAIN, moduleMain));
        return HostProgram.builder(command, home);
    }

    /**
     * Returns this process's command up to and including its main class; null if that is another
     * program's, or the host does not report it.
     */
    private static @Nullable List<String> ownCommand() {
        List<String> command = new ArrayList<>();
        for (String given : ProcessText.commandLine()) {
            String argument =
                    given.endsWith("/" + LINK_IN_MAIN_MODULE)
                            ? given.replace(LINK_IN_MAIN_MODULE, MAIN)
                            : given;
            if (NOT_INHERITED.stream().noneMatch(argument::startsWith)
                    && !SERVICE_OPTIONS.contains(argument)
                    && !CLIENT_OPTIONS.contains(argument)
                    && !LINK_HEAP.contains(argument)) {
                command.add(withoutDaemon(argument));
            }
            if (argument.equals(MAIN) || argument.endsWith("/" + MAIN)) {
                command.set(
                        0,
                        ProcessHandle.of(OwnProcess.pid())
                                .flatMap(own -> own.info().command())
                                .orElse(command.getFirst()));
                AotCache.removeFrom(command);
                AotCache.addTo(command);
                return command;
            }
        }
        return null;
    }

    /** For a program that has Queztl on its class path, or on its module path. */
    private static ProcessBuilder fromClassPath(Home home, String main) {
        ClassPathJvm jvm = ClassPathJvm.of(home);
        List<String> command = jvm.command(home, main.equals(MAIN));
        AotCache.addTo(command, AotCache.fileOf(jvm, home));
        command.add(main);
        ProcessBuilder builder = HostProgram.builder(command, home);
        ClassPathJvm.adjust(builder.environment());
        return builder;
    }
}
