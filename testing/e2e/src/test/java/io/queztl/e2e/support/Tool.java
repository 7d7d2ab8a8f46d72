package io.queztl.e2e.support;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.stream.Stream;

/** Programs of the host. */
public final class Tool {
    /** Not everybody's PATH has these. */
    private static final String FOR_ROOT = ":/usr/sbin:/sbin";

    private Tool() {}

    /** Where a program is; if the host has none of that name, a path at which there is nothing. */
    public static Path find(String name) {
        return Stream.of((System.getenv("PATH") + FOR_ROOT).split(":"))
                .map(folder -> Path.of(folder, name))
                .filter(Files::isExecutable)
                .findFirst()
                .orElse(Path.of("/nowhere", name));
    }

    /** Runs a program that must succeed, without input; what it prints, errors too. */
    public static String run(String... command) throws IOException, InterruptedException {
        return run(new ProcessBuilder(command));
    }

    /** The same for one with a folder or an environment of its own. */
    public static String run(ProcessBuilder builder) throws IOException, InterruptedException {
        Process process = builder.redirectErrorStream(true).start();
        process.getOutputStream().close();
        String printed =
                new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        new Queztl.Result(process.waitFor(), printed, "").note(builder.command());
        assertThat(process.exitValue()).as(printed).isZero();
        return printed;
    }

    /** Runs a program without input, whether it succeeds or not. */
    public static Queztl.Result result(ProcessBuilder builder)
            throws IOException, InterruptedException {
        Path err = Files.createTempFile("test-tool", ".err");
        try {
            Process process = builder.redirectError(err.toFile()).start();
            process.getOutputStream().close();
            String out =
                    new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
            Queztl.Result result = new Queztl.Result(process.waitFor(), out, Files.readString(err));
            result.note(builder.command());
            return result;
        } finally {
            Files.delete(err);
        }
    }
}
