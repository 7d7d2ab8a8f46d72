package io.queztl.docker.build;

import io.queztl.api.spec.Digest;
import io.queztl.base.files.Home;
import io.queztl.docker.copy.BuildTree;
import io.queztl.docker.copy.FileStep;
import io.queztl.docker.copy.StageFiles;
import io.queztl.docker.dockerfile.DockerfileException;
import io.queztl.docker.http.DockerException;
import io.queztl.guests.oci.DiskChanges;
import io.queztl.guests.oci.DiskFolder;
import io.queztl.guests.oci.Layer;
import io.queztl.vmm.config.DiskConfig;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.apache.commons.compress.archivers.tar.TarArchiveEntry;
import org.apache.commons.compress.archivers.tar.TarArchiveOutputStream;
import org.jspecify.annotations.Nullable;

/** Makes the layers of instructions. */
final class StageWork {
    /** Where a guest finds a script of the build: in memory, so that it is not in the image. */
    static final String SCRIPT = "/dev/.queztl-build-script";

    static final String BUSYBOX = "/dev/.queztl/busybox";

    /** The id of a layer without files: two blocks of zeroes. */
    private static final String EMPTY = Digest.of(new byte[1024]);

    /** Build arguments that need no ARG, and are not stored in the image. */
    private static final Set<String> PROXIES =
            Set.of("HTTP_PROXY", "HTTPS_PROXY", "FTP_PROXY", "NO_PROXY", "ALL_PROXY");

    private final BuildJob job;
    private final BuildOptions options;
    private final BuildProgress progress;

    /** The keys of the cache mounts that this build has used. */
    private final Set<String> usedCaches = new HashSet<>();

    /** The layers and disks that the first and the last change of this build were applied to. */
    private final List<Map.Entry<List<Layer>, DiskConfig>> copiedOnto = new ArrayList<>();

    /** The VM of the last step. */
    private @Nullable BuildVm vm;

    /** The {@link CachedStep#chain} of the files in that VM. */
    private String chainOfVm = "";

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

    StageWork(BuildJob job, BuildOptions options, BuildProgress progress) {
        this.job = job;
        this.options = options;
        this.progress = progress;
    }

    static boolean isProxy(String argument) {
        return PROXIES.contains(argument.toUpperCase(Locale.ROOT));
    }

    /**
     * Does a step on the files of a stage.
     *
     * @param epoch the time of the files that a change invents; null for the present
     * @return its layer; null if no file has changed
     */
    @Nullable Layer perform(BuildStage stage, StepAction action, @Nullable Instant epoch)
            throws DockerException, IOException, InterruptedException {
        if (action.change() instanceof FileStep change) {
            return write(stage, change, epoch == null ? Instant.now() : epoch);
        }
        return action.command() instanceof Command command ? run(stage, command) : null;
    }

    private @Nullable Layer write(BuildStage stage, FileStep change, Instant now)
            throws IOException {
        if (copiedOnto.size() > 1) {
            copiedOnto.removeLast();
        }
        copiedOnto.add(Map.entry(List.copyOf(stage.layers), job.disk(stage.layers)));
        try (DiskFolder folder = DiskFolder.open(copiedOnto.getLast().getValue())) {
            BuildTree tree = BuildTree.of(folder);
            tree.removeGuestFolders();
            StageFiles files = new StageFiles(tree);
            change.applyTo(files);
            return files.isChanged() ? job.work().add(out -> files.write(out, now)) : null;
        }
    }

    private @Nullable Layer run(BuildStage stage, Command command)
            throws DockerException, IOException, InterruptedException {
        if (!stage.platform.isNative()) {
            throw new DockerfileException(
                    "the stage is for %s, and Queztl runs only programs for linux/amd64; run the command in a stage with FROM --platform=$BUILDPLATFORM, and copy its files"
                            .formatted(stage.platform));
        }
        Home home = job.containers().node().home();
        try (MountDisks mounts = new MountDisks(job.disks(), command.mounts);
                StepSecrets secrets = new StepSecrets(command.mounts);
                StepAgents agents = new StepAgents(command.mounts, job.client())) {
            mounts.addBinds();
            // As in BuildKit, --no-cache empties each cache mount once.
            mounts.addCaches(
                    job.images().steps().mounts(),
                    key -> usedCaches.add(key) && !stage.cached,
                    progress);
            secrets.fetch(job.client(), home);
            mounts.addSecrets(secrets);
            agents.open(home);
            Map<String, String> variables = new LinkedHashMap<>(options.arguments());
            variables.keySet().removeIf(name -> !isProxy(name));
            variables.putAll(agents.variables());
            variables.putAll(stage.variables());
            StepProgram step =
                    new StepProgram(
                            secrets.withVariables(command.words),
                            variables,
                            stage.config.text("WorkingDir"),
                            stage.config.text("User"),
                            scriptArchives(command.script.getBytes(StandardCharsets.UTF_8)),
                            mounts.script(secrets, agents));
            try {
                BuildVm.Change change =
                        vmFor(stage, host(command.offline, agents), mounts.devices(), step)
                                .run(step, secrets::newMask, progress);
                return layerOf(stage, change);
            } finally {
                if (!mounts.devices().isEmpty() || !agents.binds().isEmpty()) {
                    removeVm();
                }
            }
        }
    }

    private @Nullable Layer layerOf(BuildStage stage, BuildVm.Change change) throws IOException {
        Layer layer = job.work().add(change.before(), change.after(), DiskChanges.OF_ENGINE);
        if (layer.diffId().equals(EMPTY)) {
            return null;
        }
        chainOfVm =
                CachedStep.chain(Stream.concat(stage.layers.stream(), Stream.of(layer)).toList());
        return layer;
    }

    /** The VM of the last step if that can go on, else a new one. */
    private BuildVm vmFor(
            BuildStage stage,
            Map<String, @Nullable Object> host,
            List<DiskConfig> mounts,
            StepProgram step)
            throws DockerException, IOException, InterruptedException {
        if (vm instanceof BuildVm last
                && mounts.isEmpty()
                && chainOfVm.equals(stage.chain())
                && last.continues(host, step)) {
            return last;
        }
        removeVm();
        BuildVm next =
                new BuildVm(
                        job.containers(),
                        job.disks(),
                        stage.base,
                        job.disk(stage.layers),
                        host,
                        mounts,
                        step);
        vm = next;
        chainOfVm = stage.chain();
        return next;
    }

    /** Caches the disks on which the next build is most likely to copy other files. */
    void cacheDisks() {
        copiedOnto.stream()
                .filter(each -> !each.getKey().isEmpty())
                .forEach(each ->
                        job.cache().keepDisk(each.getKey(), Path.of(each.getValue().location())));
    }

    /** Removes the VM of the last step, if there is one. */
    void removeVm() throws DockerException, IOException, InterruptedException {
        if (vm instanceof BuildVm last) {
            vm = null;
            last.remove();
        }
    }

    /** An archive with {@link #SCRIPT}; none if that is empty. */
    private List<Path> scriptArchives(byte[] script) throws IOException {
        if (script.length == 0) {
            return List.of();
        }
        Path archive = job.disks().newFile();
        try (TarArchiveOutputStream tar = DiskFolder.archive(Files.newOutputStream(archive))) {
            TarArchiveEntry entry = new TarArchiveEntry(SCRIPT.substring(1));
            entry.setMode(0755);
            addFile(tar, entry, script);
        }
        return List.of(archive);
    }

    static void addFile(TarArchiveOutputStream tar, TarArchiveEntry entry, byte[] content)
            throws IOException {
        entry.setSize(content.length);
        tar.putArchiveEntry(entry);
        tar.write(content);
        tar.closeArchiveEntry();
    }

    private Map<String, @Nullable Object> host(boolean offline, StepAgents agents) {
        Map<String, @Nullable Object> host = new LinkedHashMap<>(options.host());
        if (offline) {
            host.put("NetworkMode", "none");
        }
        if (!agents.binds().isEmpty()) {
            host.put("Binds", agents.binds());
        }
        return host;
    }
}
