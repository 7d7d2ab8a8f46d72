package io.queztl.cli;

import static java.nio.charset.StandardCharsets.US_ASCII;

import io.queztl.base.QueztlVersion;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.FileTrees;
import io.queztl.base.files.Home;
import io.queztl.base.files.WorkFolder;
import io.queztl.base.process.ConfinementMode;
import io.queztl.base.process.HostProgram;
import io.queztl.cli.Doctor.Finding;
import io.queztl.cli.Doctor.State;
import io.queztl.gpu.clang.Build;
import io.queztl.gpu.clang.BuildOptions;
import io.queztl.gpu.clang.Clang;
import io.queztl.gpu.clang.Source;
import io.queztl.gpu.clang.Toolchain;
import io.queztl.guests.debian.DebianHost;
import io.queztl.guests.debian.DebianImage;
import io.queztl.guests.stock.Bundles;
import io.queztl.guests.stock.LlvmPackages;
import io.queztl.guests.stock.StockGuest;
import io.queztl.linux.Broker;
import io.queztl.linux.LinuxException;
import io.queztl.linux.SandboxProbe;
import io.queztl.node.Launcher;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/**
 * The checks of {@link Doctor} that try something out. Each has a thread of its own, which it may
 * restrict, and all share one time limit. A check returns what it has seen, or throws what is
 * missing.
 */
final class GuestChecks {
    private static final String KERNEL = "kernel void one(global int *out) { *out = 1; }";

    /** How long an interrupted check has to end its programs and delete its files. */
    private static final Duration CLEAN_UP = Duration.ofSeconds(2);

    private record Check(String topic, Thread thread, FutureTask<String> result) {}

    private final Home home;

    private GuestChecks(Home home) {
        this.home = home;
    }

    /** Runs the checks side by side. */
    static List<Finding> run(Home home, Duration limit) {
        GuestChecks checks = new GuestChecks(home);
        List<Check> started =
                List.of(
                        start("seccomp", checks::systemCallFilter),
                        start("stock kernel", () -> StockGuest.locate(CacheFolder.of(home))),
                        start("run debian", checks::debian),
                        start("Landlock", GuestChecks::landlock),
                        start("confinement", checks::confinement),
                        start("runner forks", checks::standbyRunner),
                        start("GPU compiler", checks::compiler));
        long deadline = System.nanoTime() + limit.toNanos();
        List<Finding> findings = new ArrayList<>();
        for (Check check : started) {
            try {
                findings.add(await(check, deadline, limit));
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                check.thread.interrupt();
            }
        }
        return findings;
    }

    private String standbyRunner() throws IOException {
        Launcher.tryFork(home);
        return "the daemon forks each container's runner from a warm JVM";
    }

    private static Check start(String topic, Callable<String> check) {
        FutureTask<String> result = new FutureTask<>(check);
        return new Check(
                topic, Thread.ofPlatform().daemon().name("queztl-doctor").start(result), result);
    }

    private static Finding await(Check check, long deadline, Duration limit)
            throws InterruptedException {
        String problem;
        try {
            String seen = check.result.get(deadline - System.nanoTime(), TimeUnit.NANOSECONDS);
            return new Finding(State.GOOD, check.topic, seen);
        } catch (ExecutionException e) {
            Throwable cause = e.getCause() == null ? e : e.getCause();
            problem = String.valueOf(cause.getMessage()).replaceFirst("[.]+$", "");
        } catch (TimeoutException e) {
            check.thread.interrupt();
            boolean _ = check.thread.join(CLEAN_UP);
            problem = "unknown: the check did not finish in %d s".formatted(limit.toSeconds());
        }
        return new Finding(State.LACKING, check.topic, problem);
    }

    private String systemCallFilter() throws IOException {
        String without = "VMs run without a system call filter: ";
        if ("off".equals(home.environment().get("QUEZTL_SECCOMP"))) {
            throw new IOException(without + "QUEZTL_SECCOMP is off");
        }
        try {
            if (SandboxProbe.systemCallFilter()) {
                return "the kernel accepts the system call filter of VMs";
            }
        } catch (LinuxException e) {
            throw new IOException(without + e.getMessage(), e);
        }
        throw new IOException(without + "it needs an x86-64 host whose kernel has seccomp");
    }

    private String confinement() throws IOException {
        if (ConfinementMode.obstacle(home) instanceof String obstacle) {
            throw new IOException("the processes of VMs can use all your files: " + obstacle);
        }
        int abi = ConfinementMode.landlockAbi();
        return "Landlock's ABI %d confines the processes of VMs%s"
                .formatted(
                        abi,
                        abi < Broker.ALL_THREADS_ABI ? ", except those with disks on Ceph" : "");
    }

    private static String landlock() throws IOException {
        try {
            SandboxProbe.landlock();
            return "the kernel can confine the GPU's compiler";
        } catch (LinuxException e) {
            throw new IOException(
                    "not available (%s), so VMs cannot have a GPU; use a Linux with Landlock, 5.13 or later"
                            .formatted(e.getMessage()),
                    e);
        }
    }

    private String debian() throws IOException, InterruptedException {
        if (DebianImage.cached(CacheFolder.of(home)) instanceof DebianImage image) {
            return "its disk is " + image.disk();
        }
        if (HostProgram.find("apt-get", home) == null) {
            throw new IOException(
                    "apt-get is missing, so it cannot be built; " + Bundles.advice(home, "debian"));
        }
        String user = String.valueOf(Files.getAttribute(Path.of("/proc/self"), "unix:uid"));
        boolean root = user.equals("0");
        String problem = DebianHost.problem();
        if (problem == null && !root) {
            problem =
                    DebianHost.namespaceProblem(
                            home, Path.of("/etc"), List.of(System.getProperty("user.name"), user));
        }
        if (problem != null) {
            throw new IOException(problem);
        }
        return "there are apt-get%s to build it; its downloads were not tried"
                .formatted(root ? " and root's rights" : ", subordinate ids and user namespaces");
    }

    private String compiler() throws IOException {
        CacheFolder cache = CacheFolder.of(home);
        boolean fetch = "fetch".equals(home.environment().get("QUEZTL_LLVM"));
        Toolchain tools = fetch ? null : Toolchain.find(Path.of("/"));
        if (tools == null) {
            Path root = LlvmPackages.find(cache, each -> Toolchain.find(each) != null);
            tools = root == null ? null : Toolchain.find(root);
        }
        if (tools == null) {
            throw new IOException("not installed; the first 'run --gpu' tries to download it");
        }
        String name = "LLVM %d in %s".formatted(tools.version(), tools.usr());
        Path work = WorkFolder.make(cache.folder(LlvmPackages.FOLDER), "build");
        try (Clang clang =
                new Clang(
                        tools,
                        Files.createDirectory(work.resolve("work")),
                        Files.createDirectory(work.resolve("results")),
                        QueztlVersion.TEXT)) {
            Build build =
                    clang.compile(
                            new Source(
                                    BuildOptions.parse(""),
                                    "/",
                                    KERNEL.getBytes(US_ASCII),
                                    new TreeMap<>(),
                                    new TreeSet<>()));
            if (!build.hasFailed()) {
                build = clang.link(List.of(build.code()), false);
            }
            if (build.hasFailed()) {
                throw new IOException(
                        "%s fails: %s"
                                .formatted(
                                        name,
                                        build.log().lines().findFirst().orElse("no message")));
            }
            return name + " has compiled a kernel";
        } finally {
            FileTrees.deleteQuietly(work);
        }
    }
}
