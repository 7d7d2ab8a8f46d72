package io.queztl.docker.build;

import io.queztl.base.process.ShellText;
import io.queztl.docker.copy.BuildTree;
import io.queztl.docker.copy.FileStep;
import io.queztl.docker.copy.StageFiles;
import io.queztl.docker.dockerfile.DockerfileException;
import io.queztl.docker.dockerfile.RunMount;
import io.queztl.guests.oci.BuildDisks;
import io.queztl.guests.oci.CacheDisks;
import io.queztl.images.disk.ImageFormat;
import io.queztl.vmm.config.DiskConfig;
import java.io.BufferedOutputStream;
import java.io.Closeable;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The extra disks of one {@code RUN}, and the script by which its guest mounts them. All binds are
 * copies on one disk, which is deleted afterwards; each cache is a disk, and the secrets are one.
 */
final class MountDisks implements Closeable {
    /** Where the script mounts each disk, under its serial number. */
    static final String FOLDER = "/dev/.queztl-mounts/";

    private static final String BINDS = "binds";

    /** Each cache takes a slot of the guest's PCI bus. */
    private static final int MAX_CACHES = 16;

    private final BuildDisks disks;
    private final StepMounts mounts;
    private final List<DiskConfig> devices = new ArrayList<>();
    private final StringBuilder script = new StringBuilder();

    /** The serial number of each cache's disk, by its key. */
    private final Map<String, String> caches = new LinkedHashMap<>();

    private CacheDisks.@Nullable Lease lease;
    private @Nullable Path binds;

    MountDisks(BuildDisks disks, StepMounts mounts) {
        this.disks = disks;
        this.mounts = mounts;
    }

    /**
     * Waits until no other step uses the caches, and takes or creates their disks.
     *
     * @param emptied whether the cache with a key must begin anew
     */
    void addCaches(CacheDisks store, Predicate<String> emptied, BuildProgress progress)
            throws IOException, InterruptedException {
        Map<String, StepMounts.Mount> byKey = new LinkedHashMap<>();
        for (StepMounts.Mount each : mounts.all()) {
            if (each.is(RunMount.Type.CACHE)) {
                byKey.putIfAbsent(each.cacheKey(), each);
            }
        }
        if (byKey.size() > MAX_CACHES) {
            throw new DockerfileException("the limit is %d cache mounts".formatted(MAX_CACHES));
        }
        if (store.isBusy(byKey.keySet())) {
            progress.remark("Waiting for another build that uses the same cache mount");
        }
        CacheDisks.Lease held = store.lease(byKey.keySet(), disks);
        lease = held;
        for (Map.Entry<String, StepMounts.Mount> each : byKey.entrySet()) {
            String key = each.getKey();
            Path disk = emptied.test(key) ? null : held.take(key);
            String serial = "cache" + caches.size();
            caches.put(key, serial);
            attach(disk == null ? held.add(key, newCache(each.getValue())) : disk, serial, false);
        }
    }

    private Path newCache(StepMounts.Mount mount) throws IOException {
        RunMount flag = mount.flag();
        String path = "/" + CacheDisks.CONTENT;
        List<FileStep> steps = new ArrayList<>();
        steps.add(FileStep.folder(path, flag.mode(), flag.owner("uid"), flag.owner("gid")));
        if (mount.files() != null) {
            steps.add(StepMounts.copy(mount.files(), path));
        }
        return newDisk(steps);
    }

    void addBinds() throws IOException {
        List<FileStep> steps = new ArrayList<>();
        for (int i = 0; i < mounts.all().size(); i++) {
            StepMounts.Mount each = mounts.all().get(i);
            if (each.is(RunMount.Type.BIND)) {
                steps.add(FileStep.mirror(Objects.requireNonNull(each.files()), String.valueOf(i)));
            }
        }
        if (!steps.isEmpty()) {
            binds = newDisk(steps);
            attach(binds, BINDS, false);
        }
    }

    private Path newDisk(List<FileStep> steps) throws IOException {
        StageFiles files = new StageFiles(BuildTree.empty());
        for (FileStep step : steps) {
            step.applyTo(files);
        }
        Path archive = disks.newFile();
        try {
            files.write(
                    new BufferedOutputStream(Files.newOutputStream(archive), 1 << 16),
                    Instant.now());
            return disks.newDisk(archive);
        } finally {
            Files.delete(archive);
        }
    }

    void addSecrets(StepSecrets secrets) {
        Path archive = secrets.archive();
        if (archive != null) {
            attach(archive, StepSecrets.SERIAL, true);
        }
    }

    private void attach(Path file, String serial, boolean archive) {
        devices.add(
                new DiskConfig(
                        file.toString(), ImageFormat.RAW, archive, serial, false, false, false));
        line(
                "the disk '%s' of RUN --mount".formatted(serial),
                archive ? "unpack_disk" : "mount_disk",
                serial);
    }

    private void line(String what, String... words) {
        script.append(
                "[ -n \"$status\" ] || %s || refuse %s\n"
                        .formatted(ShellText.quoted(List.of(words)), ShellText.quoted(what)));
    }

    List<DiskConfig> devices() {
        return devices;
    }

    /** Completes the script, once all disks are added; it is empty if nothing is mounted. */
    String script(StepSecrets secrets, StepAgents agents) throws IOException {
        List<String> readOnly = new ArrayList<>();
        for (int i = 0; i < mounts.all().size(); i++) {
            StepMounts.Mount each = mounts.all().get(i);
            String size = each.flag().size();
            String argument =
                    switch (each.flag().type()) {
                        case BIND -> BINDS + "/" + i;
                        case CACHE -> caches.get(each.cacheKey()) + "/" + CacheDisks.CONTENT;
                        case SECRET -> secrets.hasFile(i) ? StepSecrets.SERIAL + "/" + i : null;
                        case TMPFS -> size.isEmpty() ? "nosuid" : "nosuid,size=" + size;
                        case SSH -> agents.socket(i);
                    };
            if (argument != null && each.is(RunMount.Type.SSH)) {
                line(
                        "the SSH agent at " + each.target(),
                        "mount_socket",
                        argument,
                        each.target(),
                        each.flag().owner("uid") + ":" + each.flag().owner("gid"),
                        Integer.toOctalString(each.flag().mode()));
            } else if (argument != null) {
                String function = each.is(RunMount.Type.TMPFS) ? "mount_tmpfs" : "mount_path";
                line("the mount at " + each.target(), function, argument, each.target());
                if (!each.flag().isWritable()) {
                    readOnly.add(each.target());
                }
            }
        }
        // Last, so that mount points could be made inside them.
        readOnly.forEach(target -> line("the mount at " + target, "read_only", target));
        if (script.isEmpty()) {
            return "";
        }
        try (InputStream in = MountDisks.class.getResourceAsStream("mounts.sh")) {
            String functions =
                    new String(Objects.requireNonNull(in).readAllBytes(), StandardCharsets.UTF_8);
            return functions + script;
        }
    }

    /** Returns the caches; the step's VM must have ended. */
    @Override
    public void close() throws IOException {
        if (lease != null) {
            lease.close();
        }
        if (binds != null) {
            Files.deleteIfExists(binds);
        }
    }
}
