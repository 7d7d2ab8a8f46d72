package io.queztl.runner.checkpoint;

import io.queztl.api.control.ControlConnection;
import io.queztl.api.control.ControlException;
import io.queztl.api.control.Operation;
import io.queztl.base.json.RecordJson;
import io.queztl.images.disk.DiskUnits;
import io.queztl.images.disk.FrozenImage;
import io.queztl.images.disk.Images;
import io.queztl.images.disk.MigratableImage;
import io.queztl.store.checkpoint.UnitStream;
import io.queztl.vmm.builder.MigrationAccess;
import io.queztl.vmm.builder.VirtualMachine;
import io.queztl.vmm.config.DiskConfig;
import io.queztl.vmm.config.FirmwareConfig;
import java.io.EOFException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import java.util.UUID;

/**
 * Serves one {@link Operation.Checkpoint}. It takes none of the machine's locks, so snapshots and
 * migrations run beside it.
 */
public final class CheckpointExport {
    private final MigrationAccess machine;
    private final List<DiskConfig> configs;
    private final Path folder;
    private byte[] variables = new byte[0];

    /**
     * @param configs the machine's disks, with absolute locations
     * @param folder the VM's
     */
    public CheckpointExport(VirtualMachine machine, List<DiskConfig> configs, Path folder) {
        this.machine = machine.migration();
        this.configs = configs;
        this.folder = folder;
    }

    /** Freezes the requested files that the machine writes, and serves them while connected. */
    public void serve(Operation.Checkpoint request, ControlConnection connection)
            throws ControlException, IOException, InterruptedException {
        List<String> files = new ArrayList<>();
        List<FrozenImage.Request> disks = new ArrayList<>();
        String variablesFile = null;
        for (Operation.CheckpointFile wanted : request.files()) {
            int index = indexOf(wanted.file());
            if (index >= 0) {
                files.add(wanted.file());
                disks.add(
                        new FrozenImage.Request(
                                machine.writtenDisk(index),
                                wanted.since(),
                                wanted.overBacking()
                                        ? MigratableImage.Baseline.BACKING
                                        : MigratableImage.Baseline.ZEROES));
            } else if (isVariables(wanted.file())) {
                variablesFile = wanted.file();
            }
        }
        List<FrozenImage> views = freeze(disks);
        try {
            List<Operation.FrozenFile> answer = new ArrayList<>();
            for (FrozenImage view : views) {
                answer.add(
                        new Operation.FrozenFile(
                                files.get(answer.size()),
                                view.size(),
                                view.stamp(),
                                view.incremental()));
            }
            List<DiskUnits> served = new ArrayList<>(views);
            if (variablesFile != null) {
                String stamp = UUID.nameUUIDFromBytes(variables).toString();
                answer.add(new Operation.FrozenFile(variablesFile, variables.length, stamp, false));
                served.add(new Variables());
            }
            connection.answer(RecordJson.PLAIN.write(new Operation.Frozen(answer)));
            UnitStream.serve(served, connection);
        } catch (EOFException e) {
            // The daemon has what it needs.
        } finally {
            views.forEach(FrozenImage::close);
        }
    }

    private List<FrozenImage> freeze(List<FrozenImage.Request> disks)
            throws ControlException, InterruptedException {
        try {
            return FrozenImage.freeze(disks, folder, () -> variables = machine.variables());
        } catch (IOException e) {
            throw new ControlException(Images.reason(e) + ".", e);
        }
    }

    private int indexOf(String file) {
        for (int i = 0; i < configs.size(); i++) {
            DiskConfig disk = configs.get(i);
            if (!disk.readOnly() && isSame(disk.location(), file)) {
                return i;
            }
        }
        return -1;
    }

    private boolean isVariables(String file) {
        return machine.config().firmware() instanceof FirmwareConfig firmware
                && firmware.keep() instanceof Path kept
                && isSame(kept.toString(), file);
    }

    private static boolean isSame(String location, String file) {
        try {
            return Files.isSameFile(Path.of(location), Path.of(file));
        } catch (IOException | InvalidPathException e) {
            return false; // a disk on a server, or a temporary one
        }
    }

    /** The firmware's variables, which the machine has in memory. */
    private final class Variables implements DiskUnits {
        @Override
        public long size() {
            return variables.length;
        }

        @Override
        public BitSet units() {
            BitSet all = new BitSet();
            all.set(0, Math.ceilDiv(variables.length, UNIT));
            return all;
        }

        @Override
        public boolean read(int unit, byte[] target) {
            byte[] padded = Arrays.copyOfRange(variables, unit * UNIT, (unit + 1) * UNIT);
            System.arraycopy(padded, 0, target, 0, UNIT);
            return true;
        }

        @Override
        public void close() {}
    }
}
