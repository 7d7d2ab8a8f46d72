package io.queztl.guests.kernel;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.CacheFolder;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.zip.CRC32;

/**
 * A Linux source tree.
 *
 * @param top the folder with Linux's {@code Makefile}
 * @param objects the folder that make writes to
 */
record KernelSource(Path top, Path objects) {
    /** The folder for builds in the cache. */
    static final String HOME = "kernel-build";

    /**
     * Uses a source folder supplied by the user, which is never written to.
     *
     * @throws CommandException if it is not a Linux source tree
     */
    static KernelSource of(Path folder, CacheFolder cache) throws IOException {
        if (!Files.isRegularFile(folder.resolve("Makefile"))
                || !Files.isRegularFile(folder.resolve("Kconfig"))) {
            throw new CommandException(
                    ErrorCode.INVALID_ARGUMENT,
                    ("%s is not a Linux source tree; name the top folder, which has a Makefile and"
                                    + " a Kconfig.")
                            .formatted(folder));
        }
        Path top = folder.toRealPath();
        CRC32 sum = new CRC32();
        sum.update(top.toString().getBytes(StandardCharsets.UTF_8));
        return new KernelSource(top, cache.folder(HOME + "/%08x".formatted(sum.getValue())));
    }
}
