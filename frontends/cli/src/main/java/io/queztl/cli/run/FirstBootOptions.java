package io.queztl.cli.run;

import io.queztl.api.spec.FirstBoot;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The options of {@code queztl run} that configure a full system at its first boot. */
final class FirstBootOptions {
    private static final int MAX_BYTES = 64 << 10;

    @Option(
            names = "--ssh-key",
            paramLabel = "FILE",
            description =
                    "a file of public keys that may log in to the guest, such as"
                            + " ~/.ssh/id_ed25519.pub; repeatable")
    private List<Path> keys = new ArrayList<>();

    @Option(names = "--hostname", paramLabel = "NAME", description = "the guest's host name")
    private @Nullable String hostName;

    /** For picocli. */
    FirstBootOptions() {}

    /** Whether any of them is given. */
    boolean given() {
        return !keys.isEmpty() || hostName != null;
    }

    /** Whether keys are given. */
    boolean hasKeys() {
        return !keys.isEmpty();
    }

    /**
     * Reads the files.
     *
     * @throws CommandException if a key file or the host name is invalid
     */
    FirstBoot read() {
        List<String> lines = new ArrayList<>();
        for (Path file : keys) {
            lines.addAll(keysIn(file));
        }
        FirstBoot.checkHostName(hostName);
        return new FirstBoot(lines, hostName);
    }

    private static List<String> keysIn(Path file) {
        String text;
        try (InputStream in = Files.newInputStream(file)) {
            byte[] bytes = in.readNBytes(MAX_BYTES + 1);
            if (bytes.length > MAX_BYTES) {
                throw new CommandException(
                        ErrorCode.INVALID_ARGUMENT,
                        "--ssh-key: %s has more than 64 KiB, too much for a file of public keys."
                                .formatted(file));
            }
            // Windows editors start files with a byte-order mark.
            text = new String(bytes, StandardCharsets.UTF_8).replaceFirst("^\\ufeff", "");
        } catch (IOException e) {
            throw new CommandException(
                    ErrorCode.INVALID_ARGUMENT,
                    "--ssh-key: %s cannot be read; name a file of public keys.".formatted(file),
                    e);
        }
        List<String> keys =
                text.lines()
                        .map(String::strip)
                        .filter(line -> !line.isEmpty() && !line.startsWith("#"))
                        .toList();
        if (text.contains("PRIVATE KEY-----")) {
            throw new CommandException(
                    ErrorCode.INVALID_ARGUMENT,
                    "--ssh-key: %s is a private key; name the public one, %s.pub."
                            .formatted(file, file));
        }
        if (keys.isEmpty() || !keys.stream().allMatch(FirstBoot::isKey)) {
            throw new CommandException(
                    ErrorCode.INVALID_ARGUMENT,
                    "--ssh-key: %s has a line that is not an OpenSSH public key, or no key at all."
                            .formatted(file));
        }
        return keys;
    }
}
