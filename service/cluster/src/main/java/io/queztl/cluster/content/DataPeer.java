package io.queztl.cluster.content;

import io.queztl.api.cluster.MigrationProgress;
import io.queztl.api.control.VmStream;
import io.queztl.api.resource.VolumeInfo;
import io.queztl.store.transfer.Content;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;

/** The service by which volumes and snapshots move between members without a VM. */
public interface DataPeer {
    /**
     * Moves a volume of the node that no VM uses.
     *
     * @param bytesPerSecond 0 for no limit
     */
    void sendVolume(
            String name, String target, long bytesPerSecond, Consumer<MigrationProgress> progress)
            throws IOException, InterruptedException;

    /** Opens a {@link Download} for a volume's files; the volume exists once that is complete. */
    VmStream receiveVolume(VolumeInfo volume, long bytes) throws IOException;

    /** Moves a snapshot of the node. */
    void sendSnapshot(
            String name, String target, long bytesPerSecond, Consumer<MigrationProgress> progress)
            throws IOException, InterruptedException;

    /** Creates a snapshot from files that the node's {@link ContentPeer} has received. */
    void installSnapshot(String name, Map<String, Content> files)
            throws IOException, InterruptedException;

    /**
     * Names the node's data besides VMs, volumes and snapshots, such as "the persistent disk 'a'".
     */
    List<String> otherData() throws IOException;
}
