package io.queztl.guests.stock;

import io.queztl.base.files.Home;
import io.queztl.base.process.HostProgram;
import io.queztl.guests.mirror.Repository;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.function.Consumer;

/**
 * Chooses where the stock kernel comes from. Only Debian's is tested and has the patch for shared
 * folders, so other hosts take it from Debian's servers unless the user has named a source.
 *
 * @param osRelease the host's os-release(5)
 * @param servers Debian's
 */
record KernelSources(Path osRelease, List<Repository> servers) {
    static final KernelSources OF_HOST =
            new KernelSources(Path.of("/etc/os-release"), Repository.DEBIAN);

    /** Like {@link PackageSource#open}. A host that cannot reach the servers uses its own apt. */
    PackageSource open(Path folder, AptSources sources, Home home, Consumer<String> progress)
            throws IOException {
        if (sources.file() != null || !MirrorPackages.named(home).isEmpty() || isTestedDebian()) {
            return PackageSource.open(folder, sources, home, progress);
        }
        PackageSource debian = MirrorPackages.ofServers(folder, servers, home, progress);
        try {
            debian.update(List.of(StockGuest.BUSYBOX_PACKAGE));
            return debian;
        } catch (AptException e) {
            if (HostProgram.find("apt-get", home) == null) {
                throw e;
            }
            progress.accept(
                    "cannot use Debian's servers, so the kernel comes from this host's apt sources; %s names a mirror"
                            .formatted(MirrorPackages.VARIABLE));
            return new Apt(folder, sources, home, progress);
        }
    }

    private boolean isTestedDebian() throws IOException {
        List<String> lines =
                Files.isReadable(osRelease)
                        ? Files.readAllLines(osRelease, StandardCharsets.ISO_8859_1)
                        : List.of();
        return lines.contains("ID=debian")
                && lines.stream().anyMatch(line -> line.matches("VERSION_ID=\"?1[23]\"?"));
    }
}
