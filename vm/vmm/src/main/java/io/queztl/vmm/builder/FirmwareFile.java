package io.queztl.vmm.builder;

import io.queztl.linux.Reasons;
import io.queztl.vmm.config.VmException;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;

/** Reads the files of a firmware. */
final class FirmwareFile {
    private FirmwareFile() {}

    /**
     * All bytes of a file.
     *
     * @param limit how many it may have
     * @throws VmException if it cannot be read or has more
     */
    static byte[] read(Path file, int limit) {
        byte[] bytes;
        try (InputStream in = Files.newInputStream(file)) {
            bytes = in.readNBytes(limit + 1);
        } catch (IOException e) {
            throw new VmException(
                    VmException.Code.HOST,
                    "cannot read firmware %s: %s.".formatted(file, Reasons.of(e)),
                    e);
        }
        if (bytes.length > limit) {
            throw new VmException(
                    VmException.Code.CONFIGURATION,
                    "firmware %s is too large: the limit for ROM and variables together is %d MiB."
                            .formatted(file, 16));
        }
        return bytes;
    }
}
