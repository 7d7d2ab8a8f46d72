package io.queztl.emulator;

import io.queztl.emulator.cpu.CpuidTable;
import io.queztl.emulator.interpret.NewCode;
import io.queztl.emulator.machinecode.HostCode;
import io.queztl.emulator.machinecode.RegionArchive;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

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
        return withNewHostCode(NewCode.read(in));
    }

    /** Returns no code, for VMs with the default CPU model. */
    public static UntranslatedCode ofDefaultCpu() throws IOException {
        return withNewHostCode(
                new NewCode(new CpuidTable(CpuidTable.max().cpuid(0, 1, 1))::features));
    }

    private static UntranslatedCode withNewHostCode(NewCode pages) throws IOException {
        HostCode host = HostCode.ifPossible(false);
        if (host == null) {
            throw new IOException(HostCode.problem());
        }
        return new UntranslatedCode(pages, host);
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
    public boolean write(
            Path folder, String key, @Nullable PackagedCode packaged, BooleanSupplier goOn)
            throws IOException {
        try (RegionArchive other = packaged == null ? null : packaged.open(pages)) {
            return pages.write(folder, key, other, host, goOn);
        }
    }

    /** Writes a package's archive, with the code of an ordinary one; nothing on an old host. */
    public void copy(Path folder, String key, PackagedCode target) throws IOException {
        if (HostCode.runsPortableCode()) {
            try (RegionArchive source = new RegionArchive(folder, key)) {
                pages.copyPortable(
                        source, Files.createDirectory(target.folder()), target.key(pages), host);
            }
        }
    }
}
