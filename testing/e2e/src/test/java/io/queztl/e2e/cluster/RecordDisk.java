package io.queztl.e2e.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.images.disk.DiskImage;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.SequencedMap;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/**
 * A guest that appends numbered records to its first disk, one to a sector, and acknowledges each
 * on its console after it has synced it. A record names the boot that wrote it.
 */
final class RecordDisk {
    static final int BYTES = 32 << 20;

    /** It continues after the last record, which it finds by bisection. */
    static final String SCRIPT =
            """
            boot=$(cut -c1-8 /proc/sys/kernel/random/boot_id)
            n=0; end=65536
            while [ $n -lt $end ]; do
                mid=$(((n + end) / 2))
                case $(dd if=/dev/vda bs=512 skip=$mid count=1 2>/dev/null | tr -d '\\0') in
                    '') end=$mid ;;
                    *) n=$((mid + 1)) ;;
                esac
            done
            while printf '%-511s\\n' "$n $boot" | dd of=/dev/vda bs=512 seek=$n conv=notrunc,fsync 2>/dev/null; do
                echo "ack $n $boot"
                n=$((n + 1))
                usleep 30000
            done
            echo failed; sleep 99999
            """;

    private static final int SECTOR = 512;
    private static final Pattern ACK = Pattern.compile("ack (\\d+) ([0-9a-f]{8})\\s");

    /** A record, or its acknowledgement. */
    record Entry(int number, String boot) {}

    /** When each acknowledgement was first seen, in that order. */
    private final SequencedMap<Entry, Instant> acknowledged = new LinkedHashMap<>();

    /** Notes the acknowledgements in a log; one that has just moved is read elsewhere later. */
    void readLog(Path log) throws IOException {
        try {
            Matcher ack = ACK.matcher(Files.readString(log, StandardCharsets.ISO_8859_1));
            Instant now = Instant.now();
            while (ack.find()) {
                acknowledged.putIfAbsent(
                        new Entry(Integer.parseInt(ack.group(1)), ack.group(2)), now);
            }
        } catch (NoSuchFileException e) {
            // Its folder has been set aside.
        }
    }

    SequencedMap<Entry, Instant> acknowledged() {
        return acknowledged;
    }

    /** Returns the boots that have acknowledged a record. */
    Set<String> boots() {
        return acknowledged.keySet().stream().map(Entry::boot).collect(Collectors.toSet());
    }

    /**
     * Returns the records of a disk, after checking that none is missing or torn, and that no boot
     * has written after its successor began.
     */
    static List<Entry> read(DiskImage disk) throws IOException {
        byte[] bytes = new byte[BYTES];
        try (disk;
                Arena arena = Arena.ofConfined()) {
            MemorySegment content = arena.allocate(BYTES, 4096);
            disk.read(0, content);
            MemorySegment.ofArray(bytes).copyFrom(content);
        }
        List<Entry> records = new ArrayList<>();
        Set<String> boots = new HashSet<>();
        int at = 0;
        for (; at < BYTES && bytes[at] != 0; at += SECTOR) {
            String text = new String(bytes, at, SECTOR, StandardCharsets.ISO_8859_1);
            assertThat(text).matches(records.size() + " [0-9a-f]{8} +\n");
            String boot = text.strip().substring(text.indexOf(' ') + 1);
            assertThat(boots.add(boot) || records.getLast().boot().equals(boot))
                    .as("boot %s wrote record %d after another boot's", boot, records.size())
                    .isTrue();
            records.add(new Entry(records.size(), boot));
        }
        assertThat(Arrays.mismatch(bytes, at, BYTES, new byte[BYTES], at, BYTES))
                .as("data after the gap at record %d", records.size())
                .isEqualTo(-1);
        return records;
    }
}
