package io.queztl.cluster.migration;

import io.queztl.api.cluster.MigrationOptions;
import io.queztl.api.migration.RunnerDescription;
import io.queztl.api.needs.Action;
import io.queztl.api.needs.Need;
import io.queztl.api.needs.VmNeeds;
import io.queztl.api.spec.AcceleratorChoice;
import io.queztl.api.spec.DiskVolumes;
import io.queztl.api.spec.Guest;
import io.queztl.api.spec.SharedRoot;
import io.queztl.api.spec.VmSpec;
import io.queztl.api.spec.VmSpecJson;
import io.queztl.api.spec.VolumePaths;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.guests.identity.StoredIdentity;
import io.queztl.guests.oci.RootDisk;
import io.queztl.guests.stock.StockFirmware;
import io.queztl.images.disk.ImageFormat;
import io.queztl.images.disk.ImageOptions;
import io.queztl.images.disk.Images;
import io.queztl.node.LocalNode;
import io.queztl.node.NodeFacts;
import io.queztl.node.VmDamage;
import io.queztl.node.migration.MigrationEndpoint;
import io.queztl.store.snapshot.RestoredState;
import io.queztl.store.transfer.Content;
import io.queztl.store.transfer.ContentStore;
import io.queztl.store.transfer.TreeSender;
import io.queztl.store.vm.StoredDefinition;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmMetadata;
import io.queztl.vmm.config.DeviceConfig;
import io.queztl.vmm.config.DiskConfig;
import io.queztl.vmm.config.ShareConfig;
import java.io.IOException;
import java.nio.file.FileVisitResult;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.SimpleFileVisitor;
import java.nio.file.attribute.BasicFileAttributes;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * What has to be copied for one VM, and where it goes. Making a plan moves nothing.
 *
 * <p>Files that the user has named (disks, kernel, initrd, ROM, UEFI variables) are copied into the
 * VM's folder at the target, and its spec there names the copies. The originals stay.
 */
final class MigrationPlan {
    private final LocalNode node;
    private final StoredVm vm;
    private final Action action;
    private final @Nullable RunnerDescription runner;
    private final MigrationOptions options;
    private final VmMetadata metadata;
    private final VmSpec spec;
    private final SharedFolders shares;
    private final List<String> warnings;

    // By their paths in the target's folder.
    private final Map<String, Path> contents = new TreeMap<>();
    private final Map<String, Path> files = new TreeMap<>();

    /** The paths in the target's folder of the user's files. */
    private final Map<Path, String> attached = new HashMap<>();

    /** Null unless the plan is for a {@link FolderSurvey}. */
    private final @Nullable Map<String, FolderSurvey.Disk> surveyed;

    private @Nullable String persistentDisk;
    private long otherBytes;

    /**
     * @param runner null for a stopped VM
     * @throws CommandException if something ties the VM to this node
     */
    MigrationPlan(
            LocalNode node,
            StoredVm vm,
            @Nullable RunnerDescription runner,
            MigrationOptions options)
            throws IOException {
        this(node, vm, runner, options, Action.MIGRATE, null);
    }

    /** See {@link FolderSurvey#of}. */
    static FolderSurvey survey(LocalNode node, StoredVm vm, Action action) throws IOException {
        Map<String, FolderSurvey.Disk> disks = new TreeMap<>();
        MigrationPlan plan =
                new MigrationPlan(node, vm, null, MigrationOptions.DEFAULT, action, disks);
        return new FolderSurvey(
                plan.specAt(Path.of("")),
                plan.metadata,
                plan.needsImage(),
                plan.contents,
                plan.files,
                disks,
                plan.warnings);
    }

    private MigrationPlan(
            LocalNode node,
            StoredVm vm,
            @Nullable RunnerDescription runner,
            MigrationOptions options,
            Action action,
            @Nullable Map<String, FolderSurvey.Disk> surveyed)
            throws IOException {
        this.surveyed = surveyed;
        this.action = action;
        this.node = node;
        this.vm = vm;
        this.runner = runner;
        String damage = VmDamage.of(vm, node.home());
        if (damage != null) {
            throw new CommandException(
                    ErrorCode.HOST_FAILURE, "it is damaged: %s.".formatted(damage));
        }
        metadata = vm.metadata();
        this.options = options;
        VmSpec stored = VmSpecJson.read(vm.description(), node.home());
        spec =
                options.accelerator() instanceof AcceleratorChoice other
                        ? stored.toBuilder().accelerator(other).build()
                        : stored;
        shares = new SharedFolders(options.shared());
        VmNeeds needs =
                NodeFacts.needs(
                        node.home(), StoredDefinition.read(vm, node.home()), vm, options.shared());
        if (action == Action.FAIL_OVER) {
            // Disks are worth a checkpoint even if a later change has tied their VM to this node.
            needs =
                    needs.without(
                            Need.Kind.LOCAL_NETWORK,
                            Need.Kind.HOST_BRIDGE,
                            Need.Kind.FOLDER,
                            Need.Kind.FOLDER_VOLUME);
        }
        // SharedFolders checks the folders that need the user's consent.
        if (needs.consented(action).refusal(action, runner != null) instanceof String why) {
            throw new CommandException(ErrorCode.CONFLICT, why + ".");
        }
        warnings = needs.warnings(action);
        recordIdentity();
        addFolder();
        addGuest();
        for (DeviceConfig device : spec.devices()) {
            addDevice(device);
        }
        if (runner != null) {
            addOpenFiles(runner);
        }
        for (String volume : shares.copied().keySet()) {
            otherBytes += TreeSender.allocatedBytes(VolumePaths.folder(node.home(), volume));
        }
    }

    /** A full disk must not keep a VM from leaving it. */
    private void recordIdentity() {
        try {
            new StoredIdentity(node.home(), vm).record();
        } catch (IOException e) {
            vm.warn(
                    MigrationPlan.class,
                    "cannot record its MAC addresses",
                    e,
                    "they may change on another node; check the data folder's disk");
        }
    }

    private void addFolder() throws IOException {
        Files.walkFileTree(
                vm.folder(),
                new SimpleFileVisitor<>() {
                    @Override
                    public FileVisitResult visitFile(Path file, BasicFileAttributes attributes)
                            throws IOException {
                        addOwn(
                                vm.folder().relativize(file).toString(),
                                file,
                                attributes.isRegularFile());
                        return FileVisitResult.CONTINUE;
                    }

                    @Override
                    public FileVisitResult visitFileFailed(Path file, IOException e)
                            throws IOException {
                        if (e instanceof NoSuchFileException) {
                            return FileVisitResult.CONTINUE; // a temporary file of the runner
                        }
                        throw e;
                    }
                });
    }

    private void addOwn(String name, Path file, boolean regular) throws IOException {
        if (FolderFiles.isLocal(name) || name.startsWith(FolderFiles.ATTACHED + "/")) {
            return;
        }
        if (!regular || !FolderFiles.isCopied(name)) {
            throw new CommandException(
                    ErrorCode.CONFLICT,
                    "%s is not a file of Queztl; move it out of the VM's folder.".formatted(file));
        }
        if (runner != null && !MigrationEndpoint.isCopied(runner, name)) {
            otherBytes += FolderFiles.isContent(name) ? 0 : ContentStore.allocatedBytes(file);
        } else if (FolderFiles.isContent(name)) {
            contents.put(name, file);
        } else {
            addFile(name, file);
        }
    }

    private void addFile(String name, Path file) throws IOException {
        files.put(name, file);
        otherBytes += ContentStore.allocatedBytes(file);
    }

    private void addGuest() throws IOException {
        switch (spec.guest()) {
            case Guest.Kernel given when RestoredState.of(vm.folder()).isTrusted() -> {
                attachIfPresent(given.kernel(), "kernel");
                attachIfPresent(given.initrd(), "initrd");
            }
            case Guest.Firmware firmware -> {
                if (!StockFirmware.isName(firmware.firmware())) {
                    attachIfPresent(Path.of(firmware.firmware()), "rom");
                }
                if (firmware.variables() instanceof Path file
                        && attach(absolute(file), "variables") instanceof String name
                        && Files.exists(absolute(file))) {
                    addFile(name, absolute(file));
                }
            }
            default -> {}
        }
        // A restored VM has its own root disk instead.
        if (spec.guest().persistentDisk() instanceof String name
                && !RestoredState.of(vm.folder()).exists()) {
            addPersistentDisk(name);
        }
    }

    private void addPersistentDisk(String name) throws IOException {
        Path file = RootDisk.persistentFile(name, node.home());
        if (!Files.exists(file)) {
            return;
        }
        for (StoredVm other : node.store().unsorted()) {
            if (action != Action.BACK_UP
                    && !other.id().equals(vm.id())
                    && VmDamage.of(other, node.home()) == null
                    && name.equals(
                            VmSpecJson.read(other.description(), node.home())
                                    .guest()
                                    .persistentDisk())) {
                throw new CommandException(
                        ErrorCode.CONFLICT,
                        "its persistent disk '%s' is also that of VM '%s'; delete one of the VMs."
                                .formatted(name, other.title()));
            }
        }
        persistentDisk = name;
        addWritable(
                FolderFiles.PERSISTENT_DISK, file, new FolderSurvey.Disk(ImageFormat.QCOW2, false));
    }

    /** The runners copy the disks of a running VM. */
    private void addWritable(String name, Path file, FolderSurvey.Disk disk) throws IOException {
        if (runner != null) {
            otherBytes += ContentStore.allocatedBytes(file);
            return;
        }
        if (surveyed == null) {
            // Opening it fails if another VM is writing it.
            Images.open(file, disk.format(), ImageOptions.READ_ONLY).close();
        } else {
            surveyed.put(name, disk);
        }
        addFile(name, file);
    }

    private void addDevice(DeviceConfig device) throws IOException {
        switch (device) {
            case ShareConfig _ when surveyed != null -> {}
            case DiskConfig disk
                    when surveyed != null && DiskVolumes.localName(disk, node.home()) != null -> {}
            case ShareConfig share -> shares.add(node, vm, share.at(absolute(share.folder())));
            case DiskConfig disk
                    when DiskVolumes.localName(disk, node.home()) instanceof String name ->
                    shares.addDisk(node, vm, name);
            case DiskConfig disk -> addDisk(disk);
            default -> {} // it has no files
        }
    }

    private void addDisk(DiskConfig disk) throws IOException {
        if (!isUsersFile(disk)) {
            return;
        }
        Path file = absolute(Path.of(disk.location()));
        boolean written = !disk.readOnly() && !disk.snapshot();
        if (!written && shares.covers(file)) {
            return;
        }
        if (written && action != Action.BACK_UP && StoredDefinition.sharesDisk(vm, file)) {
            shares.require(file);
            return;
        }
        if (attach(file, "disk%d.%s".formatted(attached.size(), disk.format()))
                instanceof String name) {
            if (written) {
                addWritable(name, file, new FolderSurvey.Disk(disk.format(), disk.overlay()));
            } else {
                contents.put(name, file);
            }
        }
    }

    /** A restored VM has overlays in its folder in place of the disks that it writes. */
    private boolean isUsersFile(DiskConfig disk) {
        return !disk.format().remote() && !RestoredState.of(vm.folder()).hasOverlay(disk);
    }

    /** Adds what the machine has open but the spec does not name, as after a rollback. */
    private void addOpenFiles(RunnerDescription machine) throws IOException {
        Path persistent =
                persistentDisk == null
                        ? null
                        : RootDisk.persistentFile(persistentDisk, node.home());
        for (String disk : machine.disks()) {
            if (!Path.of(disk).equals(persistent) && !isVolume(disk)) {
                attach(Path.of(disk), "disk" + attached.size());
            }
        }
        for (String file : machine.files()) {
            if (!isVolume(file)) {
                attachIfPresent(Path.of(file), "file" + attached.size());
            }
        }
    }

    private boolean isVolume(String file) {
        return DiskVolumes.localName(file, node.home()) instanceof String name
                && shares.copied().containsKey(name);
    }

    /** A VM runs on without the files that it has booted, so they need not exist. */
    private void attachIfPresent(@Nullable Path file, String name) {
        if (file != null
                && !shares.covers(absolute(file))
                && Files.exists(absolute(file))
                && attach(absolute(file), name) instanceof String path) {
            contents.put(path, absolute(file));
        }
    }

    /** Returns the file's path in the target's folder; null if it already had one. */
    private @Nullable String attach(Path file, String name) {
        String path = FolderFiles.ATTACHED + "/" + name;
        return attached.putIfAbsent(file, path) == null ? path : null;
    }

    private Path absolute(Path path) {
        return metadata.folder().resolve(path).normalize();
    }

    /** Returns the unchanging files, by their paths in the target's folder. */
    Map<String, Path> contents() {
        return contents;
    }

    /** Returns the other files that the daemons copy. */
    Map<String, Path> files() {
        return files;
    }

    /** Returns what the migration changes for the VM, in clauses without a full stop. */
    List<String> warnings() {
        return warnings;
    }

    VmSpec spec() {
        return spec;
    }

    SharedFolders shares() {
        return shares;
    }

    /** Returns the volumes that the daemons copy: of a running VM, only the read-only disks. */
    List<String> uploadedVolumes() {
        return runner == null
                ? List.copyOf(shares.copied().keySet())
                : spec.devices(DiskConfig.class).stream()
                        .filter(DiskConfig::readOnly)
                        .flatMap(
                                disk -> Stream.ofNullable(DiskVolumes.localName(disk, node.home())))
                        .toList();
    }

    /** Returns the volumes that the runners copy file by file. */
    List<String> folderVolumes() {
        List<String> disks = DiskVolumes.localNames(spec, node.home());
        return shares.copied().keySet().stream().filter(name -> !disks.contains(name)).toList();
    }

    /** Returns whether the next boot needs the image of the image store. */
    boolean needsImage() {
        return spec.guest().persistentDisk() != null
                || !RootDisk.hasDisk(vm.folder()) && SharedRoot.of(spec) == null;
    }

    Belongings belongings(Migration migration) {
        return new Belongings(
                migration.id(), List.copyOf(shares.copied().keySet()), persistentDisk);
    }

    MigrationTarget.Offer offer(VmSpec offered, Collection<Content> identified) {
        return new MigrationTarget.Offer(
                vm.id(),
                vm.title(),
                offered,
                runner,
                options,
                List.copyOf(identified),
                otherBytes,
                List.copyOf(shares.copied().keySet()),
                shares.sharedVolumes(),
                shares.sharedPaths(),
                persistentDisk);
    }

    MigrationTarget.Arrival arrival(VmSpec supplied, Map<String, Content> sent) {
        Map<String, Map<String, String>> labels = new TreeMap<>();
        Map<String, Instant> created = new TreeMap<>();
        shares.copied()
                .forEach((name, volume) -> {
                    labels.put(name, volume.labels());
                    created.put(name, volume.created());
                });
        return new MigrationTarget.Arrival(
                vm.title(), supplied, metadata, sent, labels, persistentDisk, created);
    }

    /** Returns where the target has the files that are outside the folder here. */
    Map<String, String> paths(MigrationTarget.Destination destination) {
        Map<String, String> paths = new TreeMap<>();
        attached.forEach((file, name) ->
                paths.put(file.toString(), destination.folder().resolve(name).toString()));
        if (persistentDisk != null && destination.persistentDisk() instanceof Path disk) {
            paths.put(
                    RootDisk.persistentFile(persistentDisk, node.home()).toString(),
                    disk.toString());
        }
        return paths;
    }

    /** Returns the spec with the paths of the target. None is relative to the user's folder. */
    VmSpec specAt(Path folder) {
        UnaryOperator<Path> moved =
                path ->
                        attached.get(absolute(path)) instanceof String name
                                ? folder.resolve(name)
                                : absolute(path);
        List<DeviceConfig> devices = new ArrayList<>(spec.devices());
        devices.replaceAll(device ->
                switch (device) {
                    case ShareConfig share -> share.at(absolute(share.folder()));
                    case DiskConfig disk when isUsersFile(disk) ->
                            disk.at(moved.apply(Path.of(disk.location())).toString());
                    default -> device;
                });
        Guest guest =
                switch (spec.guest()) {
                    case Guest.Kernel given ->
                            new Guest.Kernel(
                                    given.kernel() == null ? null : moved.apply(given.kernel()),
                                    given.initrd() == null ? null : moved.apply(given.initrd()),
                                    given.exec(),
                                    given.linux());
                    case Guest.Firmware firmware ->
                            new Guest.Firmware(
                                    StockFirmware.isName(firmware.firmware())
                                            ? firmware.firmware()
                                            : moved.apply(Path.of(firmware.firmware())).toString(),
                                    firmware.variables() == null
                                            ? null
                                            : moved.apply(firmware.variables()),
                                    firmware.debug(),
                                    firmware.cloudInit());
                    default -> spec.guest();
                };
        return spec.with(null, guest, devices);
    }
}
