package io.queztl.cli.run;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.vmm.config.ForeignFormat;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.regex.Pattern;

/** Detects a host file given where {@code queztl run} expects the name of an OCI image. */
final class FileAsImage {
    private static final Pattern DISK =
            Pattern.compile(".*\\.(raw|img|qcow2|qcow|iso|vmdk|vdi|vhdx?|ova|ovf|bin|dd)");
    private static final Pattern KERNEL = Pattern.compile("(.*/)?(vmlinu[xz]|bzImage).*");
    private static final String QCOW = "QFI\u00fb";

    private FileAsImage() {}

    /**
     * Rejects such a name, and suggests the right options.
     *
     * @throws CommandException if the file exists, and its name looks like a disk, a kernel or a
     *     path
     */
    static void refuse(String name) {
        boolean kernel = KERNEL.matcher(name).matches();
        boolean path = name.startsWith("/") || name.startsWith("./") || name.startsWith("../");
        if (!kernel && !path && !DISK.matcher(name).matches()) {
            return;
        }
        try {
            Path file = Path.of(name);
            if (!Files.isRegularFile(file)) {
                return;
            }
            String advice =
                    kernel
                            ? "boot it with 'queztl run --kernel %s'".formatted(name)
                            : ForeignFormat.ofName(name) != null || name.matches(".*\\.ov[af]")
                                    ? "make a VM of it with 'queztl import %s'".formatted(name)
                                    : ("boot it with 'queztl run --boot disk --disk %s,format=%s', or with"
                                                    + " --firmware seabios or ovmf instead of --boot disk")
                                            .formatted(name, isQcow(file) ? "qcow2" : "raw");
            throw new CommandException(
                    ErrorCode.INVALID_ARGUMENT,
                    "%s is a file, not the name of an OCI image; %s.".formatted(name, advice));
        } catch (IOException | InvalidPathException e) {
            // The name is then checked as an image's.
        }
    }

    private static boolean isQcow(Path file) throws IOException {
        try (InputStream in = Files.newInputStream(file)) {
            return new String(in.readNBytes(4), StandardCharsets.ISO_8859_1).equals(QCOW);
        }
    }
}
