package io.queztl.vmm.migration;

import io.queztl.images.disk.MigratableImage;
import io.queztl.vmm.builder.MigrationAccess;
import io.queztl.vmm.config.VmException;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * The files that only one side can have open: disks with {@link DiskTransfer#HAND_OVER}, and on the
 * same host the firmware's variables. The target opens them only after GO, so a source that resumes
 * before GO never has to wait for their locks.
 */
final class HandedOverFiles {
    private static final int REOPEN_ATTEMPTS = 100;
    private static final long REOPEN_MILLIS = 50;

    private final MigrationAccess machine;
    private final List<MigratableImage> images = new ArrayList<>();
    private final boolean variables;

    HandedOverFiles(MigrationAccess machine, MigrationOffer offer) {
        this.machine = machine;
        variables = offer.sameHost();
        for (int i = 0; i < offer.disks().size(); i++) {
            if (offer.disks().get(i).transfer() == DiskTransfer.HAND_OVER) {
                images.add(machine.disks().get(i));
            }
        }
    }

    /** Refuses an image that neither side could open again once it is closed. */
    static void checkInPlace(MigratableImage image) throws MigrationException {
        Path missing = image.missingFile();
        if (missing != null) {
            throw new MigrationException(
                    "cannot hand over a disk: its file %s was deleted or replaced"
                            .formatted(missing));
        }
    }

    /** Does most of the work of {@link #release} while the guest runs. */
    void flush() throws IOException {
        for (MigratableImage image : images) {
            image.flush();
        }
    }

    /** Flushes and closes the files; the devices must be paused. */
    void release() throws IOException {
        for (MigratableImage image : images) {
            checkInPlace(image);
            image.detach();
        }
        if (variables) {
            machine.detachVariables();
        }
    }

    /** Opens the files that are not open. */
    void acquire() throws IOException {
        for (MigratableImage image : images) {
            image.attach();
        }
        machine.attachVariables();
    }

    /** Like {@link #acquire}, but waits a few seconds for the locks of a target that is ending. */
    void reacquire() throws IOException, InterruptedException {
        for (int attempt = 1; variables || !images.isEmpty(); attempt++) {
            try {
                acquire();
                return;
            } catch (IOException | VmException e) {
                if (attempt == REOPEN_ATTEMPTS) {
                    throw e;
                }
                Thread.sleep(REOPEN_MILLIS);
            }
        }
    }
}
