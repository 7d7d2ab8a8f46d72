package io.queztl.node.appliance;

import io.queztl.api.appliance.ApplianceService;
import io.queztl.api.appliance.SystemVersion;
import io.queztl.api.control.ExecFrames;
import io.queztl.api.control.VmStream;
import io.queztl.base.CommandException;
import io.queztl.linux.Log;
import io.queztl.linux.Reasons;
import java.io.Closeable;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Objects;
import java.util.function.Consumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * An update on the client's disk. Only the node verifies it.
 *
 * @param version its {@link SystemVersion}
 * @param name what users see for that
 */
public record UpdateFile(Path path, String version, String name) {
    private static final Pattern HEADER =
            Pattern.compile("queztl-update [0-9]+\n([0-9a-z.]+) (?:(?:[!-~]+ ){5}([!-~]+))?");
    private static final int HEADER_BYTES = 1100;
    private static final int REPORT_BYTES = 100 << 20;

    /** Reads the version of a file. */
    public static UpdateFile of(Path path) {
        try (InputStream in = Files.newInputStream(path)) {
            Matcher header =
                    HEADER.matcher(
                            new String(in.readNBytes(HEADER_BYTES), StandardCharsets.ISO_8859_1));
            if (header.lookingAt() && Files.isRegularFile(path)) {
                return new UpdateFile(
                        path,
                        header.group(1),
                        Objects.requireNonNullElse(header.group(2), header.group(1)));
            }
        } catch (IOException e) {
            throw CommandException.usage(
                    "cannot read the update %s: %s."
                            .formatted(path, Files.exists(path) ? Reasons.of(e) : "no such file"));
        }
        throw CommandException.usage(
                "%s is no update; give the file queztl.update that './dev appliance' builds."
                        .formatted(path));
    }

    /** Returns when a node has installed this update for its next boot. */
    void install(ApplianceService service, @Nullable String node, Consumer<String> progress)
            throws IOException {
        long size = Files.size(path);
        try (InputStream in = Files.newInputStream(path);
                VmStream stream = service.openUpdate(node)) {
            Thread.ofPlatform()
                    .daemon()
                    .name("queztl-update")
                    .start(() -> send(in, size, stream, progress));
            SystemRequest.follow(stream, progress);
        }
    }

    private static void send(
            InputStream in, long size, VmStream stream, Consumer<String> progress) {
        byte[] buffer = new byte[ExecFrames.MAX];
        // After a failure, too: the node then reports an incomplete file.
        try (Closeable _ = () -> stream.write(ExecFrames.INPUT, buffer, 0)) {
            long sent = 0;
            for (int count; (count = in.readNBytes(buffer, 0, buffer.length)) > 0; ) {
                stream.write(ExecFrames.INPUT, buffer, count);
                sent += count;
                if (sent % REPORT_BYTES == 0) {
                    progress.accept("%d of %d MiB".formatted(sent >> 20, size >> 20));
                }
            }
        } catch (IOException e) {
            Log.debug(UpdateFile.class, "an upload", e);
        }
    }
}
