package io.queztl.images.archive;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.testkit.Prerequisites;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Random;

/** Programs that know what an archive must look like, and files to put into one. */
final class ArchiveTools {
    private ArchiveTools() {}

    /** Skips the test if there is no such program. */
    static void assume(String tool) {
        Prerequisites.require(
                Files.isExecutable(Path.of("/usr/bin", tool))
                        || Files.isExecutable(Path.of("/usr/sbin", tool)),
                tool + " is not installed");
    }

    /** What a program writes, which must succeed. */
    static byte[] run(String... command) throws IOException, InterruptedException {
        ProcessBuilder builder = new ProcessBuilder(command);
        builder.environment().merge("PATH", ":/usr/sbin:/sbin", String::concat);
        Process process = builder.redirectError(ProcessBuilder.Redirect.INHERIT).start();
        byte[] output = process.getInputStream().readAllBytes();
        assertThat(process.waitFor()).as(String.join(" ", command)).isZero();
        return output;
    }

    static byte[] bytes(int length) {
        byte[] bytes = new byte[length];
        new Random(length).nextBytes(bytes);
        return bytes;
    }
}
