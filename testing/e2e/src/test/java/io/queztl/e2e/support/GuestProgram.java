package io.queztl.e2e.support;

import io.queztl.testkit.Prerequisites;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;

/**
 * A program for a guest that gets it as a disk: of {@code testing/e2e/suites} in C, or of the host.
 */
public final class GuestProgram {
    private static final int SECTOR_BYTES = 512;

    private GuestProgram() {}

    /** The program, in a file of whole sectors; skips the test if there is no gcc. */
    public static Path compile(String name, Path folder) throws Exception {
        Prerequisites.require(Files.exists(Path.of("/usr/bin/gcc")), "gcc is not installed");
        Path program = folder.resolve(name);
        Path source = SuiteGuest.SUITES.resolve(name + ".c");
        Tool.run("gcc", "-static", "-O2", "-o", program.toString(), source.toString());
        byte[] bytes = Files.readAllBytes(program);
        int sectors = (bytes.length + SECTOR_BYTES - 1) / SECTOR_BYTES;
        return Files.write(program, Arrays.copyOf(bytes, sectors * SECTOR_BYTES));
    }

    /**
     * A program of the host with its libraries, as an archive that the guest unpacks by {@code tar
     * xf /dev/vda -C /}; skips the test if the host has none.
     */
    public static Path installed(String program, Path folder) throws Exception {
        Prerequisites.require(Files.exists(Path.of(program)), program + " is not installed");
        Path archive = folder.resolve("tools.tar");
        Tool.run(
                "bash",
                "-c",
                "tar chf %s -C / %s $(ldd %s | grep -o '/[^ ]*' | cut -c2-)"
                        .formatted(archive, program.substring(1), program));
        return archive;
    }

    /** A line of the guest's shell that makes it a file in /tmp that can be run. */
    public static String install(String name) {
        return "cat /dev/vda >/tmp/%s; chmod +x /tmp/%s\n".formatted(name, name);
    }
}
