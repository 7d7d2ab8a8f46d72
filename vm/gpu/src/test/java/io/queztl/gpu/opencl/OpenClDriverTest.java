package io.queztl.gpu.opencl;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.testkit.LongTest;
import io.queztl.testkit.Prerequisites;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.util.HexFormat;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Debian's programs with the guest's driver, here on the host. */
class OpenClDriverTest {
    private static final String PROGRAM =
            Path.of("../../testing/e2e/suites/opencl.py").toAbsolutePath().toString();

    @TempDir Path folder = Path.of("");

    private TestGpu simulator() throws IOException {
        return new TestGpu(TestGpu.simulator(folder, 1L << 30, 100), folder);
    }

    @Test
    void clinfo_getsEveryAnswer() throws Exception {
        try (TestGpu gpu = simulator()) {
            TestGpu.Output output = gpu.run("/usr/bin/clinfo");
            assertThat(output.text())
                    .contains("Queztl GPU simulator", "OpenCL C 1.2")
                    .doesNotContain("error");
            assertThat(output.status()).isZero();
        }
    }

    @Test
    void programOfMusl_usesTheDriver() throws Exception {
        Path source =
                Files.writeString(
                        folder.resolve("musl.c"),
                        """
                        #define CL_TARGET_OPENCL_VERSION 120
                        #include <CL/cl_icd.h>
                        #include <dlfcn.h>
                        #include <stdio.h>
                        int main(int count, char **words) {
                            void *(*find)(char *) = dlsym(dlopen(words[1], RTLD_NOW), "clGetExtensionFunctionAddress");
                            cl_icd_dispatch **platform;
                            ((int (*)(int, void *, void *))find("clIcdGetPlatformIDsKHR"))(1, &platform, 0);
                            cl_icd_dispatch *cl = *platform;
                            cl_device_id device;
                            cl->clGetDeviceIDs(0, CL_DEVICE_TYPE_GPU, 1, &device, 0);
                            cl_context context = cl->clCreateContext(0, 1, &device, 0, 0, 0);
                            cl_mem buffer = cl->clCreateBuffer(context, CL_MEM_COPY_HOST_PTR, 5, "musl", 0);
                            cl_command_queue queue = cl->clCreateCommandQueue(context, device, 0, 0);
                            return puts(cl->clEnqueueMapBuffer(queue, buffer, 1, CL_MAP_READ, 0, 5, 0, 0, 0, 0)) < 0;
                        }
                        """);
        try (TestGpu gpu = simulator()) {
            assertThat(
                            gpu.run(
                                            "/usr/bin/musl-gcc",
                                            "-idirafter",
                                            "/usr/include",
                                            "-U__SSE__",
                                            "-U__SSE2__",
                                            "-U__MMX__",
                                            source.toString())
                                    .text())
                    .isEmpty();
            assertThat(gpu.run(folder + "/a.out", TestGpu.DRIVER.toString()).text())
                    .isEqualTo("musl\n");
        }
    }

    @Test
    void pyopencl_computesRight() throws Exception {
        try (TestGpu gpu = simulator()) {
            assertThat(gpu.run("/usr/bin/python3", PROGRAM).text())
                    .isEqualTo("Queztl GPU simulator\nall right\n");
        }
    }

    @Test
    @LongTest
    void pyopenclOnTheHostsDriver_computesRight() throws Exception {
        Prerequisites.require(
                Files.exists(Path.of("/etc/OpenCL/vendors/pocl.icd")), "PoCL is not installed");
        OpenClService.Allowance allowance = new OpenClService.Allowance(TestGpu.MEMORY, 100);
        try (TestGpu gpu =
                new TestGpu(OpenClService.ofHost(TestGpu.clang(folder), allowance, true), folder)) {
            assertThat(gpu.run("/usr/bin/python3", PROGRAM).text())
                    .doesNotContain("simulator")
                    .endsWith("\nall right\n");
        }
    }

    @Test
    @LongTest
    void clpeak_finishes() throws Exception {
        try (TestGpu gpu = simulator()) {
            TestGpu.Output output =
                    gpu.run(
                            "/usr/bin/clpeak",
                            "--compute-sp",
                            "--transfer-bandwidth",
                            "--kernel-latency");
            System.out.println(output.text());
            assertThat(output.text())
                    .containsPattern("Kernel launch latency : \\d")
                    .doesNotContain("Tests skipped");
        }
    }

    @Test
    @LongTest
    void hashcat_cracksAHash() throws Exception {
        byte[] hash =
                MessageDigest.getInstance("SHA-256")
                        .digest("gpu42".getBytes(StandardCharsets.UTF_8));
        try (TestGpu gpu = simulator()) {
            TestGpu.Output output =
                    gpu.run(
                            "/usr/bin/hashcat",
                            "-m",
                            "1400",
                            "-a",
                            "3",
                            HexFormat.of().formatHex(hash),
                            "?l?l?l?d?d");
            assertThat(output.text()).contains(":gpu42", "Cracked");
        }
    }
}
