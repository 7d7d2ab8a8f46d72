package io.queztl.emulator;

import io.queztl.emulator.interpret.StoredCode;
import io.queztl.emulator.machinecode.RegionArchive;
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

    /** Also uses a package's archive if it suits this host; after {@link #start}. */
    public void open(PackagedCode packaged) throws IOException {
        if (!code.hasPackaged() && packaged.open(code.start()) instanceof RegionArchive archive) {
            code.usePackaged(archive);
        }
    }

    /** Stops using them. */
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
