package io.queztl.runner.gpu;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.QueztlVersion;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.FileTrees;
import io.queztl.base.files.Home;
import io.queztl.base.files.WorkFolder;
import io.queztl.base.process.HelperJvm;
import io.queztl.gpu.clang.CompilerProcess;
import io.queztl.gpu.clang.CompilerServer;
import io.queztl.gpu.clang.OpenClCompiler;
import io.queztl.gpu.clang.Toolchain;
import io.queztl.gpu.opencl.Lenders;
import io.queztl.gpu.opencl.OpenClService;
import io.queztl.guests.stock.LlvmPackages;
import io.queztl.linux.Reasons;
import io.queztl.machine.compute.ComputeService;
import io.queztl.vmm.config.GpuConfig;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.Path;
import java.util.function.Consumer;

/** Makes the service of a VM's GPU. */
public final class GpuServices {
    private GpuServices() {}

    /**
     * Fetches the compiler if the host has none, and starts it.
     *
     * @param progress receives a line for each slow step
     * @throws CommandException if the host cannot give such a GPU
     */
    public static ComputeService open(GpuConfig gpu, Home home, Consumer<String> progress) {
        CacheFolder cache = CacheFolder.of(home);
        Lenders lenders = lenders(gpu, home);
        Toolchain tools = toolchain(home, cache, progress);
        OpenClService.Allowance allowance =
                new OpenClService.Allowance(gpu.memoryBytes(), gpu.timePercent());
        try {
            OpenClCompiler clang = CompilerProcess.start(HelperJvm.builder(home, "compile"), tools);
            return switch (gpu.backend()) {
                case SIMULATOR, CLUSTER ->
                        OpenClService.ofSimulator(
                                clang,
                                allowance,
                                Runtime.getRuntime().availableProcessors(),
                                lenders);
                case HOST -> OpenClService.ofHost(clang, allowance, false);
            };
        } catch (IOException e) {
            throw new CommandException(
                    ErrorCode.HOST_FAILURE,
                    "cannot give the VM a GPU: %s.".formatted(Reasons.of(e)),
                    e);
        }
    }

    /** Compiles for the runner that has started this process, until that ends. */
    public static void serveCompiler(Home home, InputStream in, OutputStream out)
            throws IOException, InterruptedException {
        CacheFolder cache = CacheFolder.of(home);
        Path work = WorkFolder.make(cache.folder(LlvmPackages.FOLDER), "build");
        try {
            CompilerServer.serve(in, out, work, cache.folder("opencl"), QueztlVersion.TEXT);
        } finally {
            FileTrees.deleteQuietly(work);
        }
    }

    private static Lenders lenders(GpuConfig gpu, Home home) {
        return gpu.backend() == GpuConfig.Backend.CLUSTER
                ? new ClusterLenders(home, gpu)
                : Lenders.NONE;
    }

    /** How many devices a guest that boots now has. */
    public static int devices(GpuConfig gpu, Home home) throws IOException {
        return 1 + lenders(gpu, home).nodes().size();
    }

    private static Toolchain toolchain(Home home, CacheFolder cache, Consumer<String> progress) {
        boolean fetch = "fetch".equals(home.environment().get("QUEZTL_LLVM"));
        Toolchain tools = fetch ? null : Toolchain.find(Path.of("/"));
        if (tools == null) {
            tools =
                    Toolchain.find(
                            LlvmPackages.obtain(
                                    cache,
                                    Toolchain.VERSIONS,
                                    root -> Toolchain.find(root) != null,
                                    progress));
        }
        if (tools == null) {
            throw new CommandException(
                    ErrorCode.HOST_FAILURE,
                    "the packages of LLVM that apt has fetched lack a program of the GPU's compiler; install clang-N, llvm-N and llvm-spirv-N.");
        }
        return tools;
    }
}
