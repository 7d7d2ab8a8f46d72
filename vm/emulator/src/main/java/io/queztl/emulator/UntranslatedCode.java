package io.queztl.emulator;

import io.queztl.emulator.interpret.NewCode;
import io.queztl.emulator.machinecode.HostCode;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.Path;
import java.util.function.BooleanSupplier;

/** The guest code that a VM has run, and that the archive of {@link TranslatedCode} lacks. */
public final class UntranslatedCode {
    private final NewCode pages;
    private final HostCode host;

    UntranslatedCode(NewCode pages, HostCode host) {
        this.pages = pages;
        this.host = host;
    }

    /** See {@link NewCode#read}. */
    public static UntranslatedCode read(InputStream in) throws IOException {
        HostCode host = HostCode.ifPossible(false);
        if (host == null) {
            throw new IOException(HostCode.problem());
        }
        return new UntranslatedCode(NewCode.read(in), host);
    }

    /** See {@link NewCode#moveTo}. */
    public void moveTo(OutputStream out) throws IOException {
        pages.moveTo(out);
    }

    /** See {@link NewCode#describe}. */
    public String describe() {
        return pages.describe();
    }

    /** See {@link NewCode#write}. */
    public boolean write(Path folder, String key, BooleanSupplier goOn) throws IOException {
        return pages.write(folder, key, host, goOn);
    }
}
