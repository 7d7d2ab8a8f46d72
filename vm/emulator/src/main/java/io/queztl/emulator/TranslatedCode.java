package io.queztl.emulator;

import io.queztl.emulator.interpret.StoredCode;
import java.io.BufferedOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/** The translated code of a VM, as a file that spares later processes the translation. */
public final class TranslatedCode {
    private final StoredCode code;

    TranslatedCode(StoredCode code) {
        this.code = code;
    }

    /**
     * Names the files that may suit the VM, among those that this build has written.
     *
     * @return null if the VM has no 64-bit kernel, or not yet
     */
    public @Nullable String key() {
        return code.key();
    }

    /**
     * Uses a file from now on. It holds machine code, so it must come from a trusted place. The
     * vCPUs must have their state, and must not have run.
     *
     * @throws IOException if it is damaged
     */
    public void open(Path file) throws IOException {
        code.open(file);
    }

    /** Whether the open file has turned out to be that of another kernel. */
    public boolean isUseless() {
        return code.isUseless();
    }

    /** Translates all code that the VM has decoded into a file. The guest may run meanwhile. */
    public void write(Path file) throws IOException {
        try (OutputStream out = new BufferedOutputStream(Files.newOutputStream(file), 1 << 16)) {
            code.write(out);
        }
    }
}
