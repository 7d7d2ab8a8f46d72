package io.queztl.guests.identity;

import io.queztl.api.spec.Guest;
import io.queztl.api.spec.VmSpec;
import io.queztl.api.spec.VmSpecJson;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.FileIdentity;
import io.queztl.base.files.Home;
import io.queztl.devices.net.MacAddress;
import io.queztl.linux.DurableFiles;
import io.queztl.linux.Reasons;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmFile;
import io.queztl.vmm.builder.StationAddresses;
import io.queztl.vmm.config.MachineIdentity;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/**
 * The {@link Identity} of a persistent VM. It is a file of the VM's folder, and so goes wherever
 * the VM goes. A VM without the file gets the addresses and slots that it has had so far.
 * Containers of Docker's API have none: their clients expect no lasting address, and their starts
 * no further sync.
 */
public final class StoredIdentity {
    /** The file of a VM's folder with its UEFI variables, unless its description names another. */
    public static final String VARIABLES = "variables.fd";

    private static final String FILE = "machine.json";

    private final Home home;
    private final StoredVm vm;
    private final Path file;

    /** Creates the identity of a VM; nothing is read yet. */
    public StoredIdentity(Home home, StoredVm vm) {
        this.home = home;
        this.vm = vm;
        file = vm.folder().resolve(FILE);
    }

    /** Gives a VM that is being created a UUID, if its guest can have one. */
    public void create(Guest guest) {
        Identity fresh = Identity.fresh(guest, vm.id());
        if (fresh.uuid() != null) {
            write(fresh);
        }
    }

    /** Gives a VM that is being created from a snapshot the slots of the saved machine. */
    public void inheritSlots(VmSpec saved, VmSpec clone) {
        List<Integer> slots = SlotOrder.inSnapshot(saved, clone);
        List<Integer> usual = SlotOrder.atBoot(clone);
        for (int i = 0; i < slots.size(); i++) {
            if (slots.get(i) != 0 && !slots.get(i).equals(usual.get(i))) {
                write(read().following(clone, vm.id(), 0).withSlots(clone, slots));
                return;
            }
        }
    }

    /** Gives a restored VM, which is to run beside its original, its own addresses and UUID. */
    public void makeCopy() {
        if (Files.exists(file)) {
            write(read().copy(vm.id()));
        }
    }

    /**
     * Records the addresses of a VM that has not started since 0.5.0. They derive from the path of
     * a disk, so this must precede whatever moves the disks. Any process may call it at any time.
     */
    public void record() throws IOException {
        if (!Files.exists(file) && !isContainer()) {
            Identity now = current(VmSpecJson.read(vm.description(), home));
            DurableFiles.create(file, VmFile.text(now).getBytes(StandardCharsets.UTF_8));
        }
    }

    /** Returns the identity for a run, and records what is new. The caller holds the VM's lock. */
    public MachineIdentity forRun(VmSpec run) {
        if (isContainer()) {
            return MachineIdentity.NONE;
        }
        Identity stored = read();
        if (run.guest() instanceof Guest.Saved) {
            return stored.ofSavedMachine();
        }
        VmSpec spec = VmSpecJson.read(vm.description(), home);
        Identity now = following(stored, spec);
        // The first call of a record's equals takes 15 ms.
        if (!VmFile.text(now).equals(VmFile.text(stored))) {
            try {
                VmFile.write(file, now);
            } catch (IOException e) {
                vm.warn(
                        StoredIdentity.class,
                        "cannot record its MAC addresses",
                        e,
                        "the next start tries again; check the data folder's disk");
            }
        }
        return now.ofMachine(spec);
    }

    /** Returns the identity of the next boot, and writes nothing. */
    public MachineIdentity ofNextBoot(VmSpec spec) {
        return isContainer() ? MachineIdentity.NONE : current(spec).ofMachine(spec);
    }

    /** Like {@link #ofNextBoot}, with the slots of devices that have no fixed one yet. */
    public MachineIdentity withAllSlots(VmSpec spec) {
        return current(spec).withSlots(spec, SlotOrder.atBoot(spec)).ofMachine(spec);
    }

    /** Gives a VM that is being created the UUID that it had elsewhere. */
    public void adopt(UUID uuid) {
        write(new Identity(uuid.toString(), null, 0));
    }

    /** Returns the file's text, for a node that may have to do without the folder; null if none. */
    public @Nullable String text() {
        return Files.exists(file) ? VmFile.text(read()) : null;
    }

    /** Returns a value that changes whenever {@link #text} does. */
    public Object revision() {
        try {
            return FileIdentity.of(file);
        } catch (IOException e) {
            return ""; // It has no file yet.
        }
    }

    /** Gives a VM that is being created again the {@link #text} of its lost folder. */
    public void restore(String text) throws IOException {
        write(VmFile.parse(text, "the cluster's record", Identity.class));
    }

    /** Fixes the slots of the present devices. It must precede each change of them. */
    public void fixSlots(VmSpec spec) {
        write(current(spec).withSlots(spec, SlotOrder.atBoot(spec)));
    }

    /** Returns the address of the next interface that is added. */
    public MacAddress nextMac() {
        return read().nextMac(vm.id());
    }

    /**
     * Records the last device of a description, which is new.
     *
     * @param slot where the running machine has it; 0 if the VM is stopped
     */
    public void added(VmSpec after, int slot) {
        write(read().following(after, vm.id(), slot));
    }

    /** Forgets a device that had a position in a description. */
    public void removed(VmSpec before, int position) {
        write(current(before).without(before, position));
    }

    private boolean isContainer() {
        return Files.exists(vm.folder().resolve(StoredVm.CONTAINER));
    }

    private Identity current(VmSpec spec) {
        return following(read(), spec);
    }

    private Identity following(Identity stored, VmSpec spec) {
        if (stored.devices() != null) {
            return stored.following(spec, vm.id(), 0);
        }
        try {
            return stored.started(spec, new StationAddresses(DisksInUse.of(home, vm, spec))::next);
        } catch (IOException e) {
            throw new CommandException(
                    ErrorCode.HOST_FAILURE,
                    "cannot find the disks of VM '%s': %s."
                            .formatted(vm.title(), Reasons.withFile(e)),
                    e);
        }
    }

    private Identity read() {
        try {
            return Files.exists(file) ? VmFile.read(file, Identity.class) : Identity.NONE;
        } catch (IOException e) {
            throw new CommandException(
                    ErrorCode.HOST_FAILURE,
                    "cannot read %s: %s; restore the file, or delete it to let the VM's MAC addresses and PCI slots change."
                            .formatted(file, Reasons.of(e)),
                    e);
        }
    }

    private void write(Identity identity) {
        try {
            VmFile.write(file, identity);
        } catch (IOException e) {
            throw new CommandException(
                    ErrorCode.HOST_FAILURE,
                    "cannot write %s: %s.".formatted(file, Reasons.of(e)),
                    e);
        }
    }
}
