package io.queztl.guests.kernel;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostProgram;
import java.io.File;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;

/**
 * Checks for the programs that a kernel build needs, and names Debian's packages for the missing
 * ones.
 */
final class BuildTools {
    /** Programs whose package has the same name. */
    private static final List<String> PROGRAMS = List.of("gcc", "make", "flex", "bison", "bc");

    private static final String LIBRARY = "libelf-dev";

    private final Home home;

    /**
     * @param environment provides the {@code PATH} that make will use
     */
    BuildTools(Home home) {
        this.home = home;
    }

    /**
     * Ensures that all tools are installed.
     *
     * @param install install missing tools with the host's apt, which needs root
     * @param progress receives a line for each slow step
     * @throws CommandException if a tool is missing
     */
    void require(boolean install, Consumer<String> progress) throws IOException {
        List<String> missing = missing();
        if (missing.isEmpty()) {
            return;
        }
        String packages = String.join(" ", missing);
        if (install) {
            progress.accept("installing " + packages);
            List<String> line = new ArrayList<>(List.of("apt-get", "-q", "-y"));
            line.addAll(List.of("--no-install-recommends", "install"));
            line.addAll(missing);
            if (succeeds(line)) {
                return;
            }
            throw new CommandException(
                    ErrorCode.HOST_FAILURE,
                    "apt-get could not install the kernel build tools; as root, check the output"
                            + " of 'apt-get install "
                            + packages
                            + "'.");
        }
        throw new CommandException(
                ErrorCode.HOST_FAILURE,
                "cannot build a kernel without %s; run 'apt-get install"
                                .formatted(
                                        missing.size() == 1
                                                ? missing.getFirst()
                                                : "the build tools")
                        + " %s', or use --install-tools as root.".formatted(packages));
    }

    private List<String> missing() throws IOException {
        List<String> missing = new ArrayList<>();
        for (String program : PROGRAMS) {
            if (HostProgram.find(program, home) == null) {
                missing.add(program);
            }
        }
        // The kernel's objtool needs libelf. Without gcc, its presence cannot be checked.
        if (missing.contains("gcc")
                || !succeeds(
                        List.of("gcc", "-E", "-include", "libelf.h", "-x", "c", "/dev/null"))) {
            missing.add(LIBRARY);
        }
        return missing;
    }

    /** Prepares a process with the given environment and empty standard input. */
    static ProcessBuilder process(List<String> command, Home home) {
        ProcessBuilder builder = HostProgram.builder(command, home);
        builder.redirectErrorStream(true);
        builder.redirectInput(ProcessBuilder.Redirect.from(new File("/dev/null")));
        return builder;
    }

    private boolean succeeds(List<String> command) throws IOException {
        ProcessBuilder builder = process(command, home);
        builder.redirectOutput(ProcessBuilder.Redirect.DISCARD);
        try {
            return builder.start().waitFor() == 0;
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IOException("interrupted", e);
        }
    }
}
