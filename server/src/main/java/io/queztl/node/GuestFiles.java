package io.queztl.node;

import io.queztl.api.Node;
import io.queztl.api.control.Operation;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.base.files.RuntimeFolder;
import io.queztl.base.process.InputSource;
import io.queztl.base.process.ShellText;
import io.queztl.base.tar.TarExtractor;
import io.queztl.base.tar.TarSender;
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
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/** Copies files between host and guests, as tar archives by the guests' agents. */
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

    /** Stopgap until every caller has a Node. */
    public GuestFiles(PrintStream err) {
        this(new LocalNode(Home.current()), err);
    }

    /** A path in a VM. */
    public record Remote(String vm, String path) {
        /** Null if it is one of the host: one with a slash before the first colon, say. */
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

        /** Its last name. */
        String name() {
            return stripped().substring(stripped().lastIndexOf('/') + 1);
        }

        /** The folder that it is in. */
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
            throw usage("'%s' has no name; name a file or folder".formatted(source.path()));
        }
        return "tar -c -f - -C %s -- %s"
                .formatted(ShellText.quoted(source.parent()), ShellText.quoted(name));
    }

    private static String unpacking(String folder) {
        return "tar -x -f - -C " + ShellText.quoted(folder);
    }

    /** What the guest sends is not looked at: it goes to whoever has asked for an archive. */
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

    /** Copies a file or folder from a guest; into a folder that is there, or to a new name. */
    public void download(Remote source, Path local) throws IOException {
        String name = source.name();
        if (!HostFolder.available()) {
            throw new CommandException(
                    ErrorCode.HOST_FAILURE, "cp: copying from a guest needs a host with Linux.");
        }
        boolean into = Files.isDirectory(local);
        Path absolute = local.toAbsolutePath().normalize();
        Path folder = into ? absolute : absolute.getParent();
        Path last = into ? Path.of(name) : absolute.getFileName();
        if (folder == null || last == null || !Files.isDirectory(folder)) {
            throw usage("there is no folder for '%s'".formatted(local));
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
            // A closed pipe: the reason is the reader's.
            IOException reason = unpacked.getNow(null);
            throw failed(reason == null ? e : reason, source);
        }
        IOException failure = unpacked.join();
        // After a refusal here, tar in the guest dies of SIGPIPE: that is not the reason.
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
                "cp: what came for '%s' was not unpacked: %s."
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
            // Padding at the end is nobody's.
            in.transferTo(OutputStream.nullOutputStream());
            failure = entries == 0 ? new IOException("nothing came") : null;
        } catch (IOException e) {
            failure = e;
        } catch (RuntimeException e) {
            failure = new IOException(e);
        }
        done.complete(failure);
    }

    /** Copies a file or folder to a guest; into a folder that is there, or to a new name. */
    public void upload(Path local, Remote target) throws IOException {
        if (!Files.exists(local, LinkOption.NOFOLLOW_LINKS)) {
            throw usage("there is no '%s'".formatted(local));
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
                    "cp: '%s' was not copied whole: %s.".formatted(local, failure.getMessage()),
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
                    path -> err.println("queztl: cp: left out, no file or folder: " + path));
        } catch (IOException e) {
            failure = e;
        }
        done.complete(failure);
    }
}
