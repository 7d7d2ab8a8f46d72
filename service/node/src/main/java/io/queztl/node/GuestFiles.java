package io.queztl.node;

import io.queztl.api.Node;
import io.queztl.api.control.Operation;
import io.queztl.api.request.GuestOutput;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.RuntimeFolder;
import io.queztl.base.process.InputSource;
import io.queztl.base.process.ShellText;
import io.queztl.images.tar.TarExtractor;
import io.queztl.images.tar.TarSender;
import io.queztl.linux.HostFolder;
import java.io.IOException;
import java.io.OutputStream;
import java.io.PipedInputStream;
import java.io.PipedOutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/** Copies files between the host and guests, as tar archives through the guests' agents. */
public final class GuestFiles {
    private static final int BROKEN_PIPE = 128 + 13;
    private static final int PIPE = 1 << 18;

    private final Node node;
    private final PrintStream err;

    /**
     * Creates a copier for the VMs of a node.
     *
     * @param err receives notices of skipped files, and the errors of the guest's tar
     */
    public GuestFiles(Node node, PrintStream err) {
        this.node = node;
        this.err = err;
    }

    /** A path in a VM. */
    public record Remote(String vm, String path) {
        /**
         * Parses {@code NAME:PATH}; null for a host path, such as one with a slash before the first
         * colon.
         */
        public static @Nullable Remote of(String text) {
            int colon = text.indexOf(':');
            if (colon < 0 || !RuntimeFolder.NAME.matcher(text.substring(0, colon)).matches()) {
                return null;
            }
            return new Remote(text.substring(0, colon), text.substring(colon + 1));
        }

        private String stripped() {
            String s = path;
            while (s.length() > 1 && s.endsWith("/")) {
                s = s.substring(0, s.length() - 1);
            }
            return s;
        }

        /** Returns the last component of the path. */
        String name() {
            return stripped().substring(stripped().lastIndexOf('/') + 1);
        }

        /** Returns the parent folder. */
        String parent() {
            int slash = stripped().lastIndexOf('/');
            return slash < 0 ? "." : slash == 0 ? "/" : stripped().substring(0, slash);
        }
    }

    private static CommandException usage(String text) {
        return new CommandException(ErrorCode.INVALID_ARGUMENT, "cp: " + text + ".");
    }

    private static String bytes(String text) {
        return new String(text.getBytes(StandardCharsets.UTF_8), StandardCharsets.ISO_8859_1);
    }

    private int run(String vm, String script, @Nullable InputSource in, OutputStream out)
            throws IOException {
        return node.exec(vm, Operation.Exec.script(script), in, out, err);
    }

    private static String packing(Remote source) {
        String name = source.name();
        if (name.isEmpty() || name.equals("..") || name.equals(".") || name.equals("/")) {
            throw usage(
                    "'%s' has no last component; name a file or folder".formatted(source.path()));
        }
        return "tar -c -f - -C %s -- %s"
                .formatted(ShellText.quoted(source.parent()), ShellText.quoted(name));
    }

    private static String unpacking(String folder) {
        return "tar -x -f - -C " + ShellText.quoted(folder);
    }

    /** Checks that a guest has a regular file, or with {@code anyKind} anything, at a path. */
    public void require(Remote source, boolean anyKind) throws IOException {
        if (anyKind) {
            String _ = packing(source);
        }
        if (run(
                        source.vm(),
                        (anyKind ? "test -e " : "test -f ") + ShellText.quoted(source.path()),
                        null,
                        OutputStream.nullOutputStream())
                != 0) {
            throw new CommandException(
                    ErrorCode.NOT_FOUND,
                    "VM '%s' has no %s '%s'."
                            .formatted(
                                    source.vm(),
                                    anyKind ? "file or folder" : "regular file",
                                    source.path()));
        }
    }

    /** Writes the content of a guest's file. */
    public void read(Remote source, OutputStream out) throws IOException {
        perform("read", source, "cat < " + ShellText.quoted(source.path()), null, out);
    }

    /**
     * Creates or overwrites a guest's file, which keeps its owner and mode.
     *
     * @param complete asked at the end of the content; if false, the file stays as it was
     */
    public void write(InputSource content, BooleanSupplier complete, Remote target)
            throws IOException {
        String names =
                "file=%s part=%s; "
                        .formatted(
                                ShellText.quoted(target.path()),
                                ShellText.quoted(
                                        target.parent() + "/.queztl-" + UUID.randomUUID()));
        String discard = "{ rm -f \"$part\"; exit 1; }";
        OutputStream nothing = OutputStream.nullOutputStream();
        perform(
                "write",
                target,
                names + "(umask 77; cat > \"$part\") || " + discard,
                content,
                nothing);
        perform(
                "write",
                target,
                names
                        + (complete.getAsBoolean()
                                ? "if test -e \"$file\"; then cat \"$part\" > \"$file\" && rm \"$part\"; else chmod 644 \"$part\" && mv \"$part\" \"$file\"; fi || "
                                : "echo the upload is incomplete >&2; ")
                        + discard,
                null,
                nothing);
    }

    private void perform(
            String verb, Remote file, String script, @Nullable InputSource in, OutputStream out)
            throws IOException {
        GuestOutput errors = new GuestOutput();
        if (node.exec(file.vm(), Operation.Exec.script(script), in, out, errors) != 0) {
            String reason =
                    new String(errors.toByteArray(), StandardCharsets.UTF_8)
                            .lines()
                            .findFirst()
                            .orElse("it has failed");
            throw new CommandException(
                    ErrorCode.CONFLICT,
                    "cannot %s '%s' in VM '%s': %s."
                            .formatted(
                                    verb,
                                    file.path(),
                                    file.vm(),
                                    reason.substring(reason.lastIndexOf(':') + 1).strip()));
        }
    }

    /** Writes a guest's file or folder as an archive, without checking its content. */
    public void archiveOut(Remote source, OutputStream out) throws IOException {
        check(run(source.vm(), packing(source), null, out), source);
    }

    /** Unpacks an archive in a folder of the guest. */
    public void archiveIn(InputSource archive, Remote target) throws IOException {
        String folder = target.path().isEmpty() ? "/" : target.path();
        OutputStream nothing = OutputStream.nullOutputStream();
        check(run(target.vm(), unpacking(folder), archive, nothing), target);
    }

    private static void check(int status, Remote there) {
        if (status != 0) {
            throw new CommandException(
                    ErrorCode.CONFLICT,
                    "cp: tar in the guest failed for '%s' (status %d)."
                            .formatted(there.path(), status));
        }
    }

    /** Copies a file or folder from a guest, into an existing folder or to a new name. */
    public void download(Remote source, Path local) throws IOException {
        String name = source.name();
        if (!HostFolder.available()) {
            throw new CommandException(
                    ErrorCode.HOST_FAILURE, "cp: copying from a guest needs a Linux host.");
        }
        boolean into = Files.isDirectory(local);
        Path absolute = local.toAbsolutePath().normalize();
        Path folder = into ? absolute : absolute.getParent();
        Path last = into ? Path.of(name) : absolute.getFileName();
        if (folder == null || last == null || !Files.isDirectory(folder)) {
            throw usage("the parent folder of '%s' does not exist".formatted(local));
        }
        String script = packing(source);
        CompletableFuture<@Nullable IOException> unpacked = new CompletableFuture<>();
        int status;
        try (PipedOutputStream out = new PipedOutputStream()) {
            PipedInputStream in = new PipedInputStream(out, PIPE);
            Thread.ofPlatform()
                    .daemon()
                    .name("queztl-unpack")
                    .start(() -> unpack(in, folder, name, last.toString(), unpacked));
            status = run(source.vm(), script, null, out);
        } catch (IOException e) {
            // If the pipe was closed, the unpacking thread has the real cause.
            IOException reason = unpacked.getNow(null);
            throw failed(reason == null ? e : reason, source);
        }
        IOException failure = unpacked.join();
        // When the host rejects the archive, the guest's tar dies of SIGPIPE, which is not
        // the cause.
        if (failure == null || status != BROKEN_PIPE) {
            check(status, source);
        }
        if (failure != null) {
            throw failed(failure, source);
        }
    }

    private static CommandException failed(IOException reason, Remote source) {
        return new CommandException(
                ErrorCode.HOST_FAILURE,
                "cp: cannot unpack the archive of '%s': %s."
                        .formatted(source.path(), reason.getMessage()),
                reason);
    }

    private static void unpack(
            PipedInputStream in,
            Path folder,
            String name,
            String localName,
            CompletableFuture<@Nullable IOException> done) {
        byte[] path = folder.toString().getBytes(StandardCharsets.UTF_8);
        IOException failure = null;
        try (in;
                HostFolder root = HostFolder.open(path)) {
            long entries = new TarExtractor(root, bytes(name), bytes(localName)).unpack(in);
            // Discard the padding at the end.
            in.transferTo(OutputStream.nullOutputStream());
            failure = entries == 0 ? new IOException("it is empty") : null;
        } catch (IOException e) {
            failure = e;
        } catch (RuntimeException e) {
            failure = new IOException(e);
        }
        done.complete(failure);
    }

    /** Copies a file or folder to a guest, into an existing folder or to a new name. */
    public void upload(Path local, Remote target) throws IOException {
        if (!Files.exists(local, LinkOption.NOFOLLOW_LINKS)) {
            throw usage("'%s' does not exist".formatted(local));
        }
        Path last = local.toAbsolutePath().normalize().getFileName();
        if (last == null || target.path().isEmpty()) {
            throw usage("name a file or folder");
        }
        OutputStream nothing = OutputStream.nullOutputStream();
        boolean into =
                run(target.vm(), "test -d " + ShellText.quoted(target.path()), null, nothing) == 0;
        String name = into ? last.toString() : target.name();
        String folder = into ? target.path() : target.parent();
        CompletableFuture<@Nullable IOException> packed = new CompletableFuture<>();
        PipedOutputStream out = new PipedOutputStream();
        PipedInputStream in = new PipedInputStream(out, PIPE);
        Thread.ofPlatform()
                .daemon()
                .name("queztl-pack")
                .start(() -> pack(local, name, out, packed));
        int status = run(target.vm(), unpacking(folder), InputSource.of(in), nothing);
        in.close();
        IOException failure = packed.join();
        check(status, target);
        if (failure != null) {
            throw new CommandException(
                    ErrorCode.HOST_FAILURE,
                    "cp: '%s' was copied only in part: %s.".formatted(local, failure.getMessage()),
                    failure);
        }
    }

    private void pack(
            Path local,
            String name,
            PipedOutputStream out,
            CompletableFuture<@Nullable IOException> done) {
        IOException failure = null;
        try (out) {
            TarSender.pack(
                    local,
                    name,
                    out,
                    path -> err.println("queztl: cp: skipped a special file: " + path));
        } catch (IOException e) {
            failure = e;
        }
        done.complete(failure);
    }
}
