package io.queztl.store.cluster;

import io.queztl.base.files.Home;
import io.queztl.base.files.RuntimeFolder;
import io.queztl.linux.BootClock;
import io.queztl.store.vm.VmFile;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.TreeMap;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * The file in the runtime folder by which a daemon passes its {@link Lease} to the runners ({@code
 * docs/formats/failover.md}).
 */
public final class LeaseFile {
    private final Path file;
    private final String boot;

    /**
     * The content of the file.
     *
     * @param boot the id of the host's boot, since a runtime folder may outlive it
     * @param mirrors whether the daemon tells runners their holders, so that flushes can wait for
     *     those
     */
    public record Content(String boot, Lease lease, long checksum, boolean mirrors) {}

    LeaseFile(Path file, String boot) {
        this.file = file;
        this.boot = boot;
    }

    /** Returns the file of a node. */
    public static LeaseFile of(Home home) throws IOException {
        return new LeaseFile(RuntimeFolder.of(home).path().resolve(".lease"), BootClock.bootId());
    }

    /** Returns the lease; null if there is none, or it is damaged or from an earlier boot. */
    public @Nullable Lease read() {
        return content() instanceof Content content ? content.lease() : null;
    }

    /** Returns false if the lease is from a daemon of 0.5.0, which would leave flushes waiting. */
    public boolean mirrors() {
        return !(content() instanceof Content content) || content.mirrors();
    }

    private @Nullable Content content() {
        try {
            Content content = VmFile.read(file, Content.class);
            return content.boot().equals(boot) && content.checksum() == checksum(content.lease())
                    ? content
                    : null;
        } catch (IOException e) {
            return null;
        }
    }

    /** Replaces the lease atomically. */
    public void write(Lease lease) throws IOException {
        VmFile.writeUnsynced(file, new Content(boot, lease, checksum(lease), true));
    }

    private static long checksum(Lease lease) {
        StringBuilder text = new StringBuilder(lease.askedNanos() + " " + lease.deadlineNanos());
        new TreeMap<>(lease.vms())
                .forEach((vm, grant) ->
                        text.append(" " + vm + " " + grant.since() + " " + grant.wanted()));
        CRC32C crc = new CRC32C();
        crc.update(text.toString().getBytes(StandardCharsets.UTF_8));
        return crc.getValue();
    }
}
