package io.queztl.e2e.support;

import static java.nio.file.StandardOpenOption.APPEND;
import static org.awaitility.Awaitility.await;

import io.queztl.limits.Evidence;
import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;

/** The console of a guest that runs in the test's JVM, in a file that is part of the evidence. */
public final class GuestConsole extends OutputStream {
    private final Path file = Evidence.newFolder().resolve("console");

    public GuestConsole() throws IOException {
        Files.createFile(file);
    }

    @Override
    public void write(int value) throws IOException {
        write(new byte[] {(byte) value}, 0, 1);
    }

    @Override
    public void write(byte[] bytes, int offset, int length) throws IOException {
        Files.write(file, Arrays.copyOfRange(bytes, offset, offset + length), APPEND);
    }

    /** Returns what the guest has printed so far. */
    public String text() {
        try {
            return Files.readString(file, StandardCharsets.ISO_8859_1);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    public void awaitText(String text) {
        await("'" + text + "' on the console").until(() -> text().contains(text));
    }
}
