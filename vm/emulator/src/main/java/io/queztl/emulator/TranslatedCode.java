package io.queztl.emulator;

import io.queztl.emulator.interpret.StoredCode;
import java.io.IOException;
import java.nio.file.Path;

/** The translated code of a VM, as a file that spares later processes the translation. */
public final class TranslatedCode {
    private final StoredCode code;

    TranslatedCode(StoredCode code) {
        this.code = code;
    }

    /** See {@link StoredCode#start}. */
    public UntranslatedCode start() {
        return new UntranslatedCode(code.start(), code.hostCode());
    }

    /** Uses the archive in a folder. It holds machine code, so the folder must be trusted. */
    public void open(Path folder, String key) throws IOException {
        code.open(folder, key);
    }

    /** Stops using it. */
    public void close() throws IOException {
        code.close();
    }

    /** See {@link StoredCode#release}. */
    public void release() throws InterruptedException {
        code.release();
    }

    /** See {@link StoredCode#collect}. */
    public int collect() {
        return code.collect();
    }
}
