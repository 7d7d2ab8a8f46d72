package io.queztl.guests.stock;

import io.queztl.images.archive.CpioWriter;
import java.io.BufferedOutputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;

/** The guest's OpenCL driver, which {@code scripts/agent.sh} builds. */
public final class OpenClDriver {
    private OpenClDriver() {}

    /** Adds the driver to an uncompressed initramfs, whose scripts install it if it is there. */
    public static void appendTo(Path initramfs) throws IOException {
        try (CpioWriter cpio =
                new CpioWriter(
                        new BufferedOutputStream(
                                Files.newOutputStream(initramfs, StandardOpenOption.APPEND)))) {
            cpio.file("opencl.so", 0755, StockInitramfs.resource("opencl.so"));
        }
    }
}
