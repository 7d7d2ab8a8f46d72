package io.queztl.vmm.builder;

import io.queztl.images.disk.CopyBeforeWrite;
import io.queztl.images.disk.ImageException;
import io.queztl.images.disk.ImageFormat;
import io.queztl.images.disk.MomentCopy;
import io.queztl.vmm.config.DiskConfig;
import io.queztl.vmm.config.VmException;
import io.queztl.vmm.snapshot.SavedMachine;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/** Copies of a machine's disks, all of one moment. */
final class DiskCopies implements AutoCloseable {
    /** A disk that can be copied while the guest uses it. */
    record Source(DiskConfig config, CopyBeforeWrite image) {}

    private record Copy(DiskConfig config, MomentCopy copy) {}

    private final List<Copy> copies = new ArrayList<>();

    /**
     * Prepares them.
     *
     * @param disks in the order of the configuration
     * @throws VmException if one of them cannot be copied
     */
    DiskCopies(List<Source> disks, SavedMachine.Draft draft) {
        for (int i = 0; i < disks.size(); i++) {
            DiskConfig config = disks.get(i).config();
            CopyBeforeWrite image = disks.get(i).image();
            if (!SavedMachine.has(config)) {
                continue;
            }
            if (image.remote() && config.format() != ImageFormat.RBD) {
                throw new VmException(
                        VmException.Code.CONFIGURATION,
                        ("cannot save the VM: its disk %s is a writable disk on a server; attach"
                                        + " it with 'ro' to allow saving.")
                                .formatted(config.location()));
            }
            try {
                Path earlier = draft.earlierDisk(i);
                copies.add(
                        new Copy(
                                config,
                                earlier == null
                                        ? image.copyTo(draft.disk(i))
                                        : image.copyTo(draft.disk(i), earlier)));
            } catch (ImageException e) {
                throw new VmException(VmException.Code.HOST, sentence(config, e) + ".", e);
            }
        }
    }

    /**
     * Prepares a copy of one disk.
     *
     * @param file a new qcow2
     * @throws VmException if it cannot be copied
     */
    DiskCopies(Source disk, Path file) {
        try {
            copies.add(new Copy(disk.config(), disk.image().copyTo(file)));
        } catch (ImageException e) {
            throw new VmException(VmException.Code.HOST, sentence(disk.config(), e) + ".", e);
        }
    }

    /** Fixes the point in time of the copies; the devices must be paused. */
    void begin() {
        copies.forEach(c -> c.copy().begin());
    }

    /** Waits until all are whole. */
    void await() throws IOException, InterruptedException {
        for (Copy c : copies) {
            try {
                c.copy().await();
            } catch (ImageException e) {
                throw new IOException(sentence(c.config(), e), e);
            }
        }
    }

    /** Later copies can do with what changes after these, which are whole. */
    void keep() {
        copies.forEach(c -> c.copy().keep());
    }

    private static String sentence(DiskConfig disk, ImageException e) {
        return "cannot save the disk %s: %s".formatted(disk.location(), e.getMessage());
    }

    /** Gives up what is not whole. */
    @Override
    public void close() {
        copies.forEach(c -> c.copy().close());
    }
}
