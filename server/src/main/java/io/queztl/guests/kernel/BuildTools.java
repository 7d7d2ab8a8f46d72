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

/** The programs that build a kernel, and Debian's packages for those that are not here. */
final class BuildTools {
    /** Program and package, where they have the same name. */
    private static final List<String> PROGRAMS = List.of("gcc", "make", "flex", "bison", "bc");

    private static final String LIBRARY = "libelf-dev";

    private final Home home;

    /**
     * @param home with the {@code PATH} that make will have
     */
    BuildTools(Home home) {
        this.home = home;
    }

    /**
     * Makes sure that all are here.
     *
     * @param install install what is missing with the host's apt, which only root can
     * @param progress told what takes long, a line each
     * @throws CommandException if something is missing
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
                    "apt-get has not installed what builds a kernel; as root, see what 'apt-get"
                            + " install %s' says.".formatted(packages));
        }
        throw new CommandException(
                ErrorCode.HOST_FAILURE,
                "no kernel can be built here without %s; install what is missing with 'apt-get install"
                                .formatted(missing.size() == 1 ? missing.getFirst() : "some tools")
                        + " %s', or have --install-tools do it as root.".formatted(packages));
    }

    private List<String> missing() throws IOException {
        List<String> missing = new ArrayList<>();
        for (String program : PROGRAMS) {
            if (HostProgram.find(program, home) == null) {
                missing.add(program);
            }
        }
        // A program of the kernel's own is compiled with it. Without gcc it is not known.
        if (missing.contains("gcc")
                || !succeeds(
                        List.of("gcc", "-E", "-include", "libelf.h", "-x", "c", "/dev/null"))) {
            missing.add(LIBRARY);
        }
        return missing;
    }

    /** A program with an environment of its own, and nothing to read. */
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
