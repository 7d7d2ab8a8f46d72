package io.queztl.emulator.bytecode;

import io.queztl.emulator.decode.Insn;
import io.queztl.emulator.instrumentation.Disassembler;
import io.queztl.linux.Log;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * Writes regions to files: the guest's code as text, and the class or the machine code made of it.
 * Used by the threads that translate. A folder that cannot be written to ends the dumping, not the
 * guest.
 */
public final class RegionDump {
    /** Files at most, so that a guest cannot fill the disk. */
    private static final int MAX_REGIONS = 20_000;

    private final Path folder;
    private final boolean all;
    private final long address;
    private final AtomicInteger count = new AtomicInteger();

    private RegionDump(Path folder, boolean all, long address) {
        this.folder = folder;
        this.all = all;
        this.address = address;
    }

    /** Writes all regions to a folder, which must be there. */
    public static RegionDump all(Path folder) {
        return new RegionDump(folder, true, 0);
    }

    /** Writes the regions that hold the instruction at a guest-linear or physical address. */
    public static RegionDump of(Path folder, long address) {
        return new RegionDump(folder, false, address);
    }

    /** Regions written so far. */
    public int count() {
        return Math.min(count.get(), MAX_REGIONS);
    }

    /**
     * Dumps a region if that was requested.
     *
     * @param linear guest-linear address of the region's first page
     * @param physical guest-physical address of that page
     * @param bytes the class file
     */
    void region(Plan plan, long linear, long physical, byte[] bytes) {
        if (!isWanted(plan.parts, linear, physical)) {
            return;
        }
        long start = linear + plan.entry.distance;
        String first =
                "region at 0x%x (physical 0x%x): %d parts, %d instructions%n"
                        .formatted(
                                start,
                                physical + plan.entry.distance,
                                plan.parts.size(),
                                plan.insns.length);
        write(start, first + text(plan.parts, linear, new int[0]), ".class", bytes);
    }

    /**
     * Dumps host machine code if that was requested.
     *
     * @param linear guest-linear address of the region's page
     * @param physical guest-physical address of that page
     * @param code the bytes
     * @param starts the offset in the code of each instruction of the parts
     */
    public void machineCode(
            List<Part> parts, long linear, long physical, byte[] code, int[] starts) {
        if (!isWanted(parts, linear, physical)) {
            return;
        }
        int distance = parts.getFirst().distance;
        String first =
                "machine code of 0x%x (physical 0x%x): %d parts, %d instructions, %d bytes%n"
                        .formatted(
                                linear + distance,
                                physical + distance,
                                parts.size(),
                                starts.length,
                                code.length);
        write(linear + distance, first + text(parts, linear, starts), ".bin", code);
    }

    private void write(long start, String text, String ending, byte[] bytes) {
        int number = count.incrementAndGet();
        if (number > MAX_REGIONS) {
            return;
        }
        String name = "region-%05d-%x".formatted(number, start);
        try {
            Files.writeString(folder.resolve(name + ".txt"), text);
            Files.write(folder.resolve(name + ending), bytes);
        } catch (IOException e) {
            count.set(MAX_REGIONS);
            Log.warn(
                    RegionDump.class,
                    "cannot write any more regions",
                    e,
                    "choose another --dump-dir");
        }
    }

    private boolean isWanted(List<Part> parts, long linear, long physical) {
        return all || holds(parts, linear) || holds(parts, physical);
    }

    private boolean holds(List<Part> parts, long page) {
        long distance = address - page;
        return parts.stream().anyMatch(p -> distance >= p.distance && distance < p.next());
    }

    /** The parts; with the offset of each instruction's code if {@code starts} has them. */
    private static String text(List<Part> parts, long linear, int[] starts) {
        StringBuilder s = new StringBuilder();
        int number = 0;
        for (Part p : parts) {
            long start = linear + p.distance;
            s.append("%npart 0x%x%s%n".formatted(start, p.isEntry() ? ", an entry" : ""));
            for (Insn i : p.insns) {
                String at = starts.length == 0 ? "" : "%5x: ".formatted(starts[number++]);
                s.append(
                        "    %s%x  %s%n"
                                .formatted(at, start + i.offset, Disassembler.text(i, start)));
            }
            s.append("    goes to").append(successors(parts, p, linear)).append('\n');
        }
        return s.toString();
    }

    private static String successors(List<Part> parts, Part p, long linear) {
        StringBuilder s = new StringBuilder();
        if (p.fallsThrough()) {
            s.append(successor(parts, p.next(), linear));
        }
        if (p.jumps() && p.target() != Part.UNKNOWN) {
            s.append(successor(parts, p.target(), linear));
        }
        return s.isEmpty() ? " wherever its last instruction says" : s.toString();
    }

    private static String successor(List<Part> parts, int distance, long linear) {
        boolean inside = parts.stream().anyMatch(p -> p.distance == distance);
        return " 0x%x%s".formatted(linear + distance, inside ? "" : " (outside)");
    }
}
