package io.queztl.docker.build;

import io.queztl.base.CommandException;
import io.queztl.base.files.Home;
import io.queztl.docker.container.Containers;
import io.queztl.docker.copy.BuildTree;
import io.queztl.docker.copy.StageFiles;
import io.queztl.docker.http.DockerException;
import io.queztl.guests.oci.BuildDisks;
import io.queztl.guests.oci.DiskFolder;
import io.queztl.guests.oci.StepStore;
import io.queztl.linux.Log;
import io.queztl.vmm.config.DiskConfig;
import java.io.BufferedOutputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Supplier;
import org.apache.commons.compress.archivers.tar.TarArchiveEntry;
import org.apache.commons.compress.archivers.tar.TarArchiveOutputStream;
import org.jspecify.annotations.Nullable;

/** Applies instructions to the disks of stages, and caches the disks for later builds. */
final class StageWork {
    /** Where a guest finds a script of the build: in memory, so that it is not in the image. */
    static final String SCRIPT = "/dev/.queztl-build-script";

    static final String BUSYBOX = "/dev/.queztl/busybox";

    /** The host writes a disk of up to this size anew in less time than a guest takes to boot. */
    private static final long SMALL_DISK_BYTES = 32 << 20;

    /** Build arguments that need no ARG, and are not stored in the image. */
    private static final Set<String> PROXIES =
            Set.of("HTTP_PROXY", "HTTPS_PROXY", "FTP_PROXY", "NO_PROXY", "ALL_PROXY");

    private final StepStore store;
    private final BuildDisks disks;
    private final Containers containers;
    private final BuildOptions options;
    private final BuildClient client;
    private final BuildProgress progress;
    private final Home home;

    /** The keys of the cache mounts that this build has used. */
    private final Set<String> usedCaches = new HashSet<>();

    /** The VM of the last step. */
    private @Nullable BuildVm vm;

    /**
     * What a RUN runs.
     *
     * @param script the content of {@link #SCRIPT}; empty if the command needs none
     * @param offline whether it has {@code --network=none}
     */
    record Command(List<String> words, String script, StepMounts mounts, boolean offline) {
        /** All that decides its result, as a JSON value. */
        Object key(Map<String, String> arguments) {
            List<Object> key = new ArrayList<>(List.of(words, script, new TreeMap<>(arguments)));
            key.addAll(mounts.key());
            if (offline) {
                key.add("offline");
            }
            return key;
        }
    }

    /** A pending change to a stage's files. */
    @FunctionalInterface
    interface Change {
        void applyTo(StageFiles files) throws DockerException, IOException;
    }

    StageWork(
            Containers containers,
            BuildDisks disks,
            BuildOptions options,
            BuildClient client,
            BuildProgress progress) {
        this.disks = disks;
        this.options = options;
        this.client = client;
        this.progress = progress;
        store = containers.images().steps();
        home = containers.node().home();
        this.containers = containers;
    }

    static boolean isProxy(String argument) {
        return PROXIES.contains(argument.toUpperCase(Locale.ROOT));
    }

    /** A stage's disk with all pending changes on it. */
    BuildDisks.Disk settled(BuildStage stage)
            throws DockerException, IOException, InterruptedException {
        BuildDisks.Disk disk = update(stage, null);
        cache(stage, disk);
        return disk;
    }

    void cache(BuildStage stage, BuildDisks.Disk disk) {
        StepStore.Result steps = stage.taken(disk);
        try {
            if (steps != null) {
                store.keep(disks, steps);
            }
        } catch (IOException | CommandException e) {
            // The next build repeats the step.
            Log.warn(
                    StageWork.class,
                    "cannot cache a build step",
                    e,
                    "the next build repeats it; check the free space with 'queztl" + " df'");
        }
    }

    /** Applies a stage's pending changes, then runs a command if there is one. */
    BuildDisks.Disk update(BuildStage stage, @Nullable Command command)
            throws DockerException, IOException, InterruptedException {
        BuildDisks.Disk disk = stage.disk();
        Path archive = disks.newFile();
        try {
            List<Path> forGuest = List.of();
            if (disk == null) {
                write(applied(stage, BuildTree.empty()), archive, true);
                disk = disks.of(List.of(archive));
            } else if (!stage.pending.isEmpty()) {
                boolean onHost;
                boolean changed;
                List<String> fixes;
                try (DiskFolder folder = DiskFolder.open(disks.config(disk))) {
                    BuildTree tree = BuildTree.of(folder);
                    onHost = command == null && tree.isSmallerThan(SMALL_DISK_BYTES);
                    if (stage.base.equals("scratch") && disk.files().size() == 1) {
                        // The result must not depend on whether the stage has had a disk before.
                        tree.removeGuestFolders();
                        onHost = true;
                    }
                    StageFiles files = applied(stage, tree);
                    onHost |= files.needsNewDisk();
                    changed = files.isChanged();
                    fixes = files.linkOwnerCommands(BUSYBOX + " chown");
                    write(files, archive, changed && onHost);
                }
                if (changed && onHost) {
                    disk = disks.of(List.of(archive));
                } else if (changed && (command == null || !fixes.isEmpty())) {
                    disk = unpack(stage, disk, archive, fixes);
                } else if (changed) {
                    forGuest = List.of(archive);
                }
            }
            if (command != null) {
                disk = run(stage, disk, forGuest, command);
            }
            stage.disk(disk);
            return disk;
        } finally {
            Files.deleteIfExists(archive);
        }
    }

    private static StageFiles applied(BuildStage stage, BuildTree tree)
            throws DockerException, IOException {
        StageFiles files = new StageFiles(tree);
        for (Change each : stage.pending) {
            each.applyTo(files);
        }
        return files;
    }

    private static void write(StageFiles files, Path archive, boolean all) throws IOException {
        files.write(new BufferedOutputStream(Files.newOutputStream(archive), 1 << 16), all);
    }

    /** Has a guest only unpack an archive. */
    private BuildDisks.Disk unpack(
            BuildStage stage, BuildDisks.Disk disk, Path archive, List<String> fixes)
            throws DockerException, IOException, InterruptedException {
        // Paths in the commands have one character per byte.
        byte[] script =
                ("set -e\n" + String.join("\n", fixes)).getBytes(StandardCharsets.ISO_8859_1);
        StepProgram step =
                new StepProgram(
                        List.of(BUSYBOX, "sh", SCRIPT),
                        Map.of(),
                        "/",
                        "",
                        withScript(List.of(archive), script),
                        "");
        return run(stage, disk, host(false), List.of(), step, () -> new SecretMask(List.of()));
    }

    private BuildDisks.Disk run(
            BuildStage stage, BuildDisks.Disk disk, List<Path> archives, Command command)
            throws DockerException, IOException, InterruptedException {
        try (MountDisks mounts = new MountDisks(disks, command.mounts);
                StepSecrets secrets = new StepSecrets(command.mounts)) {
            mounts.addBinds();
            // As in BuildKit, --no-cache empties each cache mount once.
            mounts.addCaches(store.mounts(), key -> usedCaches.add(key) && !stage.cached, progress);
            secrets.fetch(client, home);
            mounts.addSecrets(secrets);
            Map<String, String> variables = new LinkedHashMap<>(options.arguments());
            variables.keySet().removeIf(name -> !isProxy(name));
            variables.putAll(stage.variables());
            StepProgram step =
                    new StepProgram(
                            secrets.withVariables(command.words),
                            variables,
                            stage.config.text("WorkingDir"),
                            stage.config.text("User"),
                            withScript(archives, command.script.getBytes(StandardCharsets.UTF_8)),
                            mounts.script(secrets));
            try {
                return run(
                        stage,
                        disk,
                        host(command.offline),
                        mounts.devices(),
                        step,
                        secrets::newMask);
            } finally {
                if (!mounts.devices().isEmpty()) {
                    removeVm();
                }
            }
        }
    }

    /** Runs a step in the VM of the last one if that is possible, else in a new one. */
    private BuildDisks.Disk run(
            BuildStage stage,
            BuildDisks.Disk disk,
            Map<String, @Nullable Object> host,
            List<DiskConfig> mounts,
            StepProgram step,
            Supplier<SecretMask> masks)
            throws DockerException, IOException, InterruptedException {
        BuildVm next = vm;
        if (next == null || !mounts.isEmpty() || !next.continues(disk, host, step)) {
            removeVm();
            next = new BuildVm(containers, disks, stage.base, disk, host, mounts, step);
            vm = next;
        }
        return next.run(step, masks, progress);
    }

    /** Removes the VM of the last step, if there is one. */
    void removeVm() throws DockerException, IOException, InterruptedException {
        if (vm instanceof BuildVm last) {
            vm = null;
            last.remove();
        }
    }

    /** Adds an archive with {@link #SCRIPT}, unless that is empty. */
    private List<Path> withScript(List<Path> archives, byte[] script) throws IOException {
        if (script.length == 0) {
            return archives;
        }
        List<Path> all = new ArrayList<>(archives);
        all.add(disks.newFile());
        try (TarArchiveOutputStream tar =
                DiskFolder.archive(Files.newOutputStream(all.getLast()))) {
            TarArchiveEntry entry = new TarArchiveEntry(SCRIPT.substring(1));
            entry.setMode(0755);
            addFile(tar, entry, script);
        }
        return all;
    }

    static void addFile(TarArchiveOutputStream tar, TarArchiveEntry entry, byte[] content)
            throws IOException {
        entry.setSize(content.length);
        tar.putArchiveEntry(entry);
        tar.write(content);
        tar.closeArchiveEntry();
    }

    private Map<String, @Nullable Object> host(boolean offline) {
        Map<String, @Nullable Object> host = new LinkedHashMap<>(options.host());
        if (offline) {
            host.put("NetworkMode", "none");
        }
        return host;
    }
}
