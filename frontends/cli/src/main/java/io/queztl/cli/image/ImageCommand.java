package io.queztl.cli.image;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.base.json.Json;
import io.queztl.base.process.HostIo;
import io.queztl.cli.common.CommandGroup;
import io.queztl.cli.common.Version;
import io.queztl.cli.common.WholeFile;
import io.queztl.guests.oci.DiskCopy;
import io.queztl.images.disk.Ceph;
import io.queztl.images.disk.DiskImage;
import io.queztl.images.disk.FormatRule;
import io.queztl.images.disk.ImageFormat;
import io.queztl.images.disk.ImageInfo;
import io.queztl.images.disk.ImageOptions;
import io.queztl.images.disk.Images;
import io.queztl.images.disk.NbdServer;
import io.queztl.linux.Reasons;
import io.queztl.runner.ExitStatus;
import io.queztl.vmm.config.ForeignFormat;
import java.io.IOException;
import java.io.PrintStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.net.UnixDomainSocketAddress;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.Locale;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code queztl image}: creates, copies, describes, checks and resizes disk images. */
@Command(
        name = "image",
        description = {
            "Manages OCI images, and raw and qcow2 disk images. Commands that read a disk image also accept an NBD export,"
                    + " given as an nbd:// or nbd+unix:// URI. rbd:POOL/IMAGE names an image in Ceph.",
            "The format comes from --format, the record that Queztl makes when it creates the image, or the file extension;"
                    + " it is never guessed from the contents.",
            "'pull', 'push', 'tag', 'ls' and 'rm' manage OCI images, which 'queztl run NAME' turns into disks.",
        },
        mixinStandardHelpOptions = true,
        versionProvider = Version.class,
        synopsisSubcommandLabel = "COMMAND",
        exitCodeListHeading = "%nExit statuses:%n",
        exitCodeList = {
            "0:success; for check: no errors",
            "2:invalid arguments",
            "9:the image cannot be used; for check: it has errors",
            "10:for check: leaked clusters, but no errors",
        })
public final class ImageCommand extends CommandGroup {
    private final Ceph ceph;
    private final HostIo io;

    public ImageCommand(Home home, HostIo io) {
        ceph = new Ceph(home.environment());
        this.io = io;
    }

    interface Work {
        int run() throws IOException;
    }

    static int guarded(Work work) {
        try {
            return work.run();
        } catch (FileAlreadyExistsException e) {
            throw new CommandException(
                    ErrorCode.BAD_IMAGE,
                    e.getFile() + " already exists; choose a new file name.",
                    e);
        } catch (NoSuchFileException e) {
            throw new CommandException(
                    ErrorCode.BAD_IMAGE, "the folder of " + e.getFile() + " does not exist.", e);
        } catch (IOException e) {
            throw new CommandException(ErrorCode.BAD_IMAGE, Reasons.withFile(e) + ".", e);
        }
    }

    /** Whether a path names an image in Ceph; a format that contradicts it is refused. */
    private static boolean isRbd(String path, @Nullable String stated) {
        boolean named = Images.remoteFormat(path) == ImageFormat.RBD;
        if (stated != null && named != (parse(stated) == ImageFormat.RBD)) {
            throw new CommandException(
                    ErrorCode.INVALID_ARGUMENT,
                    "the format rbd and a name rbd:POOL/IMAGE need each other; put ./ before the name of a file.");
        }
        return named;
    }

    static ImageFormat format(String path, @Nullable String stated) {
        if (isRbd(path, stated)) {
            return ImageFormat.RBD;
        }
        if (stated != null) {
            return parse(stated);
        }
        if (!Images.isNbd(path) && Files.notExists(Path.of(path))) {
            throw new CommandException(
                    ErrorCode.BAD_IMAGE, "the image " + path + " does not exist.");
        }
        if (Images.recorded(path) == null
                && ForeignFormat.ofName(path) instanceof ForeignFormat foreign) {
            throw CommandException.usage(foreign.refusal(path));
        }
        ImageFormat format;
        String why =
                "the format of " + path + " is not recorded, and its extension does not show it";
        try {
            format = FormatRule.find(path);
        } catch (IOException e) {
            format = null;
            why = String.valueOf(e.getMessage());
        }
        if (format == null) {
            throw new CommandException(
                    ErrorCode.INVALID_ARGUMENT,
                    "%s; add --format qcow2 or --format raw (--from-format for 'convert')."
                            .formatted(why));
        }
        return format;
    }

    /** The format of a new image: as specified, or by its extension; otherwise qcow2. */
    private static ImageFormat newFormat(String path, @Nullable String stated, String option) {
        if (isRbd(path, stated)) {
            return ImageFormat.RBD;
        }
        if (stated != null) {
            return parse(stated);
        }
        try {
            ImageFormat named = Images.isNbd(path) ? ImageFormat.NBD : FormatRule.ofName(path);
            return named == null ? ImageFormat.QCOW2 : named;
        } catch (IOException e) {
            throw new CommandException(
                    ErrorCode.INVALID_ARGUMENT, "%s with %s.".formatted(e.getMessage(), option), e);
        }
    }

    private static ImageFormat parse(String name) {
        try {
            return ImageFormat.of(name);
        } catch (IllegalArgumentException e) {
            throw new CommandException(ErrorCode.INVALID_ARGUMENT, e.getMessage() + ".", e);
        }
    }

    /** Bytes from a number with an optional K, M, G or T. */
    public static long bytes(String text) {
        String t = text.strip().toUpperCase(Locale.ROOT);
        int unit = t.isEmpty() ? -1 : "KMGT".indexOf(t.charAt(t.length() - 1));
        String digits = unit < 0 ? t : t.substring(0, t.length() - 1);
        try {
            long n = Math.multiplyExact(Long.parseLong(digits), 1L << 10 * (unit + 1));
            if (n >= 0) {
                return n;
            }
        } catch (NumberFormatException | ArithmeticException e) {
            // Reported below.
        }
        throw new CommandException(
                ErrorCode.INVALID_ARGUMENT,
                "invalid size '" + text + "'; expected a size such as 10G.");
    }

    private static void make(Path path, ImageFormat format, long size, int cluster, int version)
            throws IOException {
        if (format == ImageFormat.NBD) {
            throw new CommandException(
                    ErrorCode.INVALID_ARGUMENT, "cannot create an NBD export; name a file.");
        }
        Images.create(path, format, size, cluster, version);
        Images.record(path, format);
    }

    private void print(boolean json, Map<String, Object> facts) {
        PrintStream out = io.lines();
        if (json) {
            Map<String, Object> plain = new LinkedHashMap<>();
            facts.forEach((name, value) ->
                    plain.put(name, value instanceof Number ? value : value.toString()));
            out.println(Json.write(plain));
        } else {
            facts.forEach((name, value) -> out.printf("%s: %s%n", name, value));
        }
    }

    @Command(
            name = "create",
            description = "Creates an empty image.",
            mixinStandardHelpOptions = true)
    int create(
            @Parameters(index = "0", paramLabel = "FILE", description = "the disk image")
                    String path,
            @Parameters(index = "1", paramLabel = "SIZE", description = "such as 10G") String size,
            @Option(
                            names = "--format",
                            paramLabel = "FORMAT",
                            description =
                                    "raw or qcow2 (default: by FILE's extension, otherwise qcow2)")
                    @Nullable String format,
            @Option(
                            names = "--cluster-size",
                            paramLabel = "SIZE",
                            defaultValue = "64K",
                            description = "cluster size of a qcow2 image")
                    String cluster,
            @Option(
                            names = "--qcow2-version",
                            paramLabel = "N",
                            defaultValue = "3",
                            description = "2 or 3")
                    int version,
            @Option(names = "--json", description = "print the result as JSON") boolean json) {
        return guarded(() -> {
            int unit = (int) Math.min(Integer.MAX_VALUE, bytes(cluster));
            ImageFormat f = newFormat(path, format, "--format");
            if (f == ImageFormat.RBD) {
                ceph.create(DiskCommand.name(path), bytes(size));
            } else {
                make(Path.of(path), f, bytes(size), unit, version);
            }
            if (json) {
                Map<String, Object> facts = new LinkedHashMap<>();
                facts.put("file", path);
                facts.put("format", f);
                facts.put("virtual-size", bytes(size));
                print(true, facts);
            }
            return ExitStatus.OK;
        });
    }

    @Command(name = "info", description = "Describes an image.", mixinStandardHelpOptions = true)
    int info(
            @Parameters(index = "0", paramLabel = "FILE", description = "the disk image")
                    String path,
            @Option(names = "--format", paramLabel = "FORMAT", description = "raw or qcow2")
                    @Nullable String format,
            @Option(names = "--backing", description = "follow backing files") boolean backing,
            @Option(names = "--json", description = "print JSON") boolean json) {
        return guarded(() -> {
            ImageInfo info;
            if (isRbd(path, format)) {
                info = ceph.describe(DiskCommand.name(path)).info();
            } else {
                try (DiskImage image =
                        Images.open(path, format(path, format), new ImageOptions(true, backing))) {
                    info = image.info();
                }
            }
            Map<String, Object> facts = new LinkedHashMap<>();
            facts.put("file", path);
            facts.put("format", info.format());
            facts.put("virtual-size", info.virtualSize());
            facts.put("file-size", info.fileSize());
            facts.putAll(info.details());
            print(json, facts);
            return ExitStatus.OK;
        });
    }

    @Command(
            name = "check",
            description = "Compares an image's tables with its refcounts.",
            mixinStandardHelpOptions = true)
    int check(
            @Parameters(index = "0", paramLabel = "FILE", description = "the disk image")
                    String path,
            @Option(names = "--format", paramLabel = "FORMAT", description = "raw or qcow2")
                    @Nullable String format,
            @Option(names = "--backing", description = "follow backing files") boolean backing,
            @Option(names = "--json", description = "print JSON") boolean json) {
        return guarded(() -> {
            try (DiskImage image =
                    Images.open(path, format(path, format), new ImageOptions(true, backing))) {
                long[] found = Images.check(image);
                Map<String, Object> facts = new LinkedHashMap<>();
                facts.put("errors", found[0]);
                facts.put("leaked-clusters", found[1]);
                print(json, facts);
                int leaks = found[1] > 0 ? ExitStatus.IMAGE_LEAKS : ExitStatus.OK;
                return found[0] > 0 ? ExitStatus.IMAGE : leaks;
            }
        });
    }

    @Command(
            name = "resize",
            description = "Changes an image's size; added space reads as zeros.",
            mixinStandardHelpOptions = true)
    int resize(
            @Parameters(index = "0", paramLabel = "FILE", description = "the disk image")
                    String path,
            @Parameters(index = "1", paramLabel = "SIZE", description = "such as 10G") String size,
            @Option(names = "--format", paramLabel = "FORMAT", description = "raw or qcow2")
                    @Nullable String format,
            @Option(names = "--backing", description = "follow backing files") boolean backing,
            @Option(names = "--shrink", description = "allow a smaller size, which loses data")
                    boolean shrink,
            @Option(names = "--json", description = "print JSON") boolean json) {
        return guarded(() -> {
            long bytes = bytes(size);
            try (DiskImage image =
                    Images.open(path, format(path, format), new ImageOptions(false, backing))) {
                if (bytes < image.size() && !shrink) {
                    throw new CommandException(
                            ErrorCode.INVALID_ARGUMENT,
                            "the image has %d bytes, so this would discard data; add --shrink to allow that."
                                    .formatted(image.size()));
                }
                image.resize(bytes);
                if (json) {
                    print(true, new LinkedHashMap<>(Map.of("virtual-size", image.size())));
                }
            }
            return ExitStatus.OK;
        });
    }

    @Command(
            name = "convert",
            description = "Copies an image to a new one; zeros take no space.",
            mixinStandardHelpOptions = true)
    int convert(
            @Parameters(index = "0", paramLabel = "FROM", description = "the image to read")
                    String from,
            @Parameters(index = "1", paramLabel = "TO", description = "the image to write")
                    String to,
            @Option(names = "--from-format", paramLabel = "FORMAT", description = "raw or qcow2")
                    @Nullable String fromFormat,
            @Option(
                            names = "--to-format",
                            paramLabel = "FORMAT",
                            description =
                                    "raw, qcow2, or nbd for an existing export (default: by TO's"
                                            + " extension, otherwise qcow2)")
                    @Nullable String toFormat,
            @Option(names = "--backing", description = "follow FROM's backing files")
                    boolean backing,
            @Option(
                            names = "--cluster-size",
                            paramLabel = "SIZE",
                            defaultValue = "64K",
                            description = "cluster size of a qcow2 image")
                    String cluster,
            @Option(
                            names = "--progress",
                            description = "print progress in percent on standard error")
                    boolean progress,
            @Option(names = "--json", description = "print the result as JSON") boolean json) {
        return guarded(() -> {
            int unit = (int) Math.min(Integer.MAX_VALUE, bytes(cluster));
            ImageFormat target = newFormat(to, toFormat, "--to-format");
            ImageOptions options = new ImageOptions(true, backing);
            try (DiskImage source = Images.open(from, format(from, fromFormat), options)) {
                if (target == ImageFormat.NBD) {
                    copyToExport(source, to, progress);
                } else if (target == ImageFormat.RBD) {
                    ceph.importFrom(
                            source, DiskCommand.name(to), null, percent -> show(progress, percent));
                    endProgress(progress);
                } else {
                    copyToFile(source, Path.of(to), target, unit, progress);
                }
                if (json) {
                    Map<String, Object> facts = new LinkedHashMap<>();
                    facts.put("file", to);
                    facts.put("format", target);
                    facts.put("virtual-size", source.size());
                    print(true, facts);
                }
            }
            return ExitStatus.OK;
        });
    }

    @Command(
            name = "serve",
            description = {
                "Exports an image over NBD until it is interrupted.",
                "Only your own programs and those of root can connect.",
            },
            mixinStandardHelpOptions = true)
    int serve(
            @Parameters(index = "0", paramLabel = "FILE", description = "the disk image")
                    String path,
            @Option(names = "--format", paramLabel = "FORMAT", description = "raw or qcow2")
                    @Nullable String format,
            @Option(names = "--backing", description = "follow backing files") boolean backing,
            @Option(names = "--read-only", description = "refuse writes") boolean readOnly,
            @Option(
                            names = "--export",
                            paramLabel = "NAME",
                            defaultValue = "",
                            description = "name of the export")
                    String export,
            @Option(names = "--socket", paramLabel = "PATH", description = "a Unix socket")
                    @Nullable Path socket,
            @Option(
                            names = "--port",
                            paramLabel = "PORT",
                            defaultValue = "10809",
                            description = "TCP port on the loopback address")
                    int port,
            @Option(names = "--any-user", description = "let all local users connect to the port")
                    boolean anyUser,
            @Option(names = "--json", description = "print the address as JSON") boolean json) {
        if (port < 0 || port > 65535) {
            throw new CommandException(
                    ErrorCode.INVALID_ARGUMENT,
                    "invalid TCP port " + port + "; expected 0 to 65535.");
        }
        return guarded(() -> {
            SocketAddress address =
                    socket == null
                            ? new InetSocketAddress(InetAddress.getLoopbackAddress(), port)
                            : UnixDomainSocketAddress.of(socket);
            ImageOptions options = new ImageOptions(readOnly, backing);
            try (DiskImage image = Images.open(path, format(path, format), options);
                    NbdServer server = new NbdServer(image, export, address)) {
                if (anyUser) {
                    server.admitAnyUser();
                }
                print(json, new LinkedHashMap<>(Map.of("listening", server.address())));
                Thread end = new Thread(() -> end(image, socket), "queztl-nbd-end");
                Runtime.getRuntime().addShutdownHook(end);
                server.run();
            }
            return ExitStatus.OK;
        });
    }

    /** Cleans up after a signal: flushes the image's tables, and deletes the socket. */
    private static void end(DiskImage image, @Nullable Path socket) {
        try {
            image.close();
            if (socket != null) {
                Files.deleteIfExists(socket);
            }
        } catch (IOException e) {
            System.err.println("queztl: " + e.getMessage() + ".");
        }
    }

    private void copyToFile(
            DiskImage source, Path to, ImageFormat format, int cluster, boolean progress)
            throws IOException {
        WholeFile.write(
                to,
                part -> {
                    make(part, format, source.size(), cluster, 3);
                    try (DiskImage copy = Images.open(part, format, ImageOptions.WRITABLE)) {
                        copy(source, copy, progress);
                        copy.flush();
                    }
                });
    }

    /** An export has old contents, so the ranges that the copy skips must be zeroed. */
    private void copyToExport(DiskImage source, String to, boolean progress) throws IOException {
        try (DiskImage copy = Images.open(to, ImageFormat.NBD, ImageOptions.WRITABLE)) {
            if (copy.size() < source.size()) {
                throw new CommandException(
                        ErrorCode.BAD_IMAGE,
                        "export %s is too small: it has %d bytes, and %d are needed."
                                .formatted(to, copy.size(), source.size()));
            }
            copy.writeZeroes(0, source.size(), true);
            copy(source, copy, progress);
            copy.flush();
        }
    }

    private void copy(DiskImage source, DiskImage target, boolean progress) throws IOException {
        DiskCopy.copy(source, target, percent -> show(progress, percent));
        endProgress(progress);
    }

    private void show(boolean progress, int percent) {
        if (progress) {
            io.err().printf("\r%d %%", percent);
            io.err().flush();
        }
    }

    private void endProgress(boolean progress) {
        if (progress) {
            io.err().println();
        }
    }
}
