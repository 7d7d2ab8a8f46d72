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
 * Linux's source.
 *
 * @param top the folder with Linux's {@code Makefile}
 * @param objects the folder that make writes to
 */
record KernelSource(Path top, Path objects) {
    /** In the cache. */
    static final String HOME = "kernel-build";

    /**
     * A folder of the user's, to which nothing is written.
     *
     * @throws CommandException if Linux is not there
     */
    static KernelSource of(Path folder, CacheFolder cache) throws IOException {
        if (!Files.isRegularFile(folder.resolve("Makefile"))
                || !Files.isRegularFile(folder.resolve("Kconfig"))) {
            throw new CommandException(
                    ErrorCode.INVALID_ARGUMENT,
                    "%s is no source of Linux, which has a Makefile and a Kconfig; name its top folder."
                            .formatted(folder));
        }
        Path top = folder.toRealPath();
        CRC32 sum = new CRC32();
        sum.update(top.toString().getBytes(StandardCharsets.UTF_8));
        return new KernelSource(top, cache.folder(HOME + "/%08x".formatted(sum.getValue())));
    }
}
