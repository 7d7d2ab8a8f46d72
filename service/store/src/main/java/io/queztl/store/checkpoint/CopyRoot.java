package io.queztl.store.checkpoint;

import io.queztl.store.vm.VmFile;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;

/**
 * The root of the tree of hashes that covers a checkpoint. Replacing its file commits the next one.
 *
 * @param indexes those that are not empty, by {@link Checkpoint.Target#key}, in ascending order
 */
public record CopyRoot(Checkpoint checkpoint, Map<String, List<Index>> indexes) {
    private static final int SUM_DIGITS = 2 * UnitIndex.HASH_BYTES;

    /**
     * Where a {@link UnitIndex} is stored.
     *
     * @param number its first unit, divided by the number of units in an index
     * @param hash in hexadecimal
     */
    public record Index(int number, int slot, String hash) {}

    List<Index> of(String key) {
        return indexes.getOrDefault(key, List.of());
    }

    private static String sum(String json) {
        return HexFormat.of().formatHex(UnitIndex.hash(json.getBytes(StandardCharsets.UTF_8)));
    }

    byte[] encode() {
        String json = VmFile.text(this);
        return (sum(json) + "\n" + json).getBytes(StandardCharsets.UTF_8);
    }

    static CopyRoot decode(byte[] bytes) throws CheckpointCopy.DamagedException {
        String text = new String(bytes, StandardCharsets.UTF_8);
        String json = text.substring(Math.min(text.length(), SUM_DIGITS + 1));
        if (!text.startsWith(sum(json) + "\n")) {
            throw new CheckpointCopy.DamagedException("its root has a wrong checksum");
        }
        try {
            return VmFile.parse(json, "root", CopyRoot.class);
        } catch (IOException e) {
            throw new CheckpointCopy.DamagedException(String.valueOf(e.getMessage()));
        }
    }
}
