package io.queztl.guests.stock;

import io.queztl.images.archive.CpioWriter;
import java.io.BufferedOutputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;

/** The guest's OpenCL driver, which {@code scripts/agent.sh} builds. */
public final class OpenClDriver {
    /** The driver has this text once, followed by the number of its device in two digits. */
    private static final String MARK = "queztl device ";

    private static final int MAX_DEVICES = 64;

    private OpenClDriver() {}

    /**
     * Adds the driver to an uncompressed initramfs, whose scripts install it if it is there. Each
     * device gets a copy, which the ICD loader shows as a platform of its own.
     */
    public static void appendTo(Path initramfs, int devices) throws IOException {
        try (CpioWriter cpio =
                new CpioWriter(
                        new BufferedOutputStream(
                                Files.newOutputStream(initramfs, StandardOpenOption.APPEND)))) {
            cpio.directory("opencl", 0755);
            String driver =
                    new String(StockInitramfs.resource("opencl.so"), StandardCharsets.ISO_8859_1);
            for (int device = 0; device < Math.min(devices, MAX_DEVICES); device++) {
                String number = (device < 10 ? "0" : "") + device;
                cpio.file(
                        "opencl/queztl-" + number,
                        0755,
                        driver.replace(MARK + "00", MARK + number)
                                .getBytes(StandardCharsets.ISO_8859_1));
            }
        }
    }
}
