package io.queztl.emulator;

import io.queztl.emulator.interpret.NewCode;
import io.queztl.emulator.machinecode.HostCode;
import io.queztl.emulator.machinecode.RegionArchive;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/**
 * A read-only archive of translations that come with a package. They suit every host with the
 * instructions of x86-64-v3.
 *
 * @param folder must be trusted, and need not exist
 * @param build names the translator's version
 */
public record PackagedCode(Path folder, String build) {
    /** Returns its key, for the CPU that some code is for. */
    String key(NewCode code) {
        return build + "\n" + code.describeGuest();
    }

    /** Opens it; returns null if there is none, or this host cannot run it. */
    @Nullable RegionArchive open(NewCode code) throws IOException {
        return HostCode.runsPortableCode() && Files.isDirectory(folder)
                ? new RegionArchive(folder, key(code))
                : null;
    }
}
