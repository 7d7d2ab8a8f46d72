package io.queztl.emulator.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;

import io.queztl.emulator.ExecutionMode;
import io.queztl.emulator.cpu.Cpu;
import io.queztl.emulator.cpu.Flags;
import java.lang.foreign.ValueLayout;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.stream.LongStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Machine code that walks random page tables itself sees what the interpreter sees. */
@Timeout(600)
final class RefillTest {
    private static final long SEED = 35;
    private static final int ROUNDS = 20_000;

    /**
     * Two tables for each level below the top; the first of four pages of data, and their twins.
     */
    private static final long TABLES = 0x30000, DATA = 0x40000, TWO_MIB = 2 << 20;

    private static final int FIRST_INDEX = (int) (DATA >> 12), PAGES = 4;
    private static final int[] TOP_INDEXES = {1, 300};
    private static final long PRESENT = 1,
            WRITABLE = 2,
            USER = 4,
            ACCESSED = 0x20,
            DIRTY = 0x40,
            LARGE = 0x80,
            GLOBAL = 0x100;
    private static final long PGE = 1 << 7, SMAP = 1 << 21, PKE = 1 << 22;

    /** {@code mov eax, [rbx]; ud2}, {@code mov [rbx], edx; ud2} and {@code jmp rbx}. */
    private static final List<String> ACCESSES = List.of("8b030f0b", "89130f0b", "ffe3");

    private final Random random = new Random(SEED);
    private final Guest translated = Guest.longMode(ExecutionMode.HOST);
    private final Guest interpreted = Guest.longMode(ExecutionMode.INTERPRETER);
    private final List<Guest> both = List.of(translated, interpreted);

    @AfterEach
    void close() {
        both.forEach(Guest::close);
    }

    @Test
    void randomTablesAndFlushes_giveTheInterpretersResults() {
        assumeThat(translated.cpu.shared.hostCode)
                .as("executable memory and a CPU with AVX")
                .isNotNull();
        both.forEach(RefillTest::prepare);
        for (int round = 0; round < ROUNDS; round++) {
            long address = address();
            if (round % 200 == 0) {
                fillTables();
            } else if (random.nextInt(8) == 0) {
                changeLeaf(address);
            } else if (random.nextInt(8) == 0) {
                both.forEach(g -> g.cpu.mem.flushNonGlobal());
            } else if (random.nextInt(8) == 0) {
                // Not key 0, which the code and the stacks have.
                int pkru = random.nextInt() & ~3;
                both.forEach(g -> g.cpu.mem.setKeyRights(pkru));
                interpreted.cpu.mem.flushAll();
            }
            int access = random.nextInt(ACCESSES.size());
            int privilege = random.nextInt(3);
            int value = random.nextInt();
            assertThat(run(translated, address, access, privilege, value))
                    .as(
                            "seed %d, round %d: access %d to %x with privilege %d",
                            SEED, round, access, address, privilege)
                    .isEqualTo(run(interpreted, address, access, privilege, value));
        }
        assertThat(LongStream.of(translated.cpu.mem.refills())).allMatch(count -> count > 100);
    }

    private static void prepare(Guest g) {
        for (int page = 0; page < 512; page++) {
            long rights = page == Guest.USER_CODE >> 12 ? 7 : 3;
            g.memory.write64(Guest.PT + 8 * page, page * 4096L | rights);
        }
        for (int n = 0; n < ACCESSES.size(); n++) {
            g.code(Guest.CODE + 16 * n, ACCESSES.get(n));
            g.code(Guest.USER_CODE + 16 * n, ACCESSES.get(n));
        }
        for (int n = 0; n < 2 * PAGES; n++) {
            // mov eax, n; ud2
            g.code(DATA + n / 2 * 4096 + n % 2 * TWO_MIB, "b8%02x0000000f0b".formatted(n));
        }
        g.cpu.cr4 |= PGE | SMAP | PKE;
        g.cpu.pkru = 0b10_01_00; // key 1 denies all, key 2 writes
    }

    private long address() {
        long top = TOP_INDEXES[random.nextInt(TOP_INDEXES.length)];
        long address =
                top << 39
                        | (long) random.nextInt(2) << 30
                        | random.nextInt(2) * TWO_MIB
                        | DATA + 4096L * random.nextInt(PAGES);
        return address << 16 >> 16 ^ (random.nextInt(100) == 0 ? 1L << 50 : 0);
    }

    private void write(long address, long entry) {
        both.forEach(g -> g.memory.write64(address, entry));
    }

    private void fillTables() {
        for (int index : TOP_INDEXES) {
            write(Guest.PML4 + 8L * index, entry(3));
        }
        for (int table = 0; table < 6; table++) {
            int level = table / 2;
            for (int n = 0; n < (level == 0 ? PAGES : 2); n++) {
                write(
                        TABLES + 4096L * table + 8L * (level == 0 ? FIRST_INDEX + n : n),
                        entry(level));
            }
        }
        both.forEach(g -> g.cpu.mem.flushAll());
    }

    /** An entry that is usually valid; the lowest level is 0. */
    private long entry(int level) {
        long entry;
        if (level == 0) {
            entry = DATA + 4096L * random.nextInt(PAGES) + TWO_MIB * random.nextInt(2);
        } else if (random.nextInt(level == 3 ? 30 : 4) == 0) {
            entry = LARGE | (level == 1 ? TWO_MIB * random.nextInt(2) : 0);
        } else {
            entry = TABLES + 4096L * (2 * (level - 1) + random.nextInt(2));
        }
        for (long bit : new long[] {PRESENT, WRITABLE, USER, ACCESSED, DIRTY}) {
            entry |= random.nextInt(bit == PRESENT ? 30 : 8) == 0 ? 0 : bit;
        }
        // No-execute, keys, reserved bits, and addresses without RAM.
        for (int bit : new int[] {63, 60, 59, 45, 39, 32, 22}) {
            entry |= random.nextInt(60) == 0 ? 1L << bit : 0;
        }
        return entry | (random.nextBoolean() ? GLOBAL : 0);
    }

    /** Replaces the entry that maps an address, and flushes once at each address of that entry. */
    private void changeLeaf(long address) {
        long table = Guest.PML4;
        for (int level = 3; level >= 0; level--) {
            long at = table + 8 * (address >>> 12 + 9 * level & 511);
            long entry = interpreted.memory.isRam(at, 8) ? interpreted.memory.read64(at) : 0;
            if ((entry & PRESENT) == 0) {
                return;
            }
            if (level == 0 || (entry & LARGE) != 0) {
                write(at, entry(level));
                flushAliases(address, level);
                return;
            }
            table = entry & 0xf_ffff_ffff_f000L;
        }
    }

    private void flushAliases(long address, int level) {
        for (int top : TOP_INDEXES) {
            for (long n = 0; n < (level == 0 ? 4 : level == 1 ? 2 : 1); n++) {
                long above = (long) top << 39 | (n & 1) << 30 | (n >> 1) * TWO_MIB;
                long alias =
                        (above | address & (1L << Math.min(39, 21 + 9 * level)) - 1) << 16 >> 16;
                both.forEach(g -> g.cpu.mem.flushPage(alias));
            }
        }
    }

    /** Runs an access in user mode (0), or in the kernel with SMAP (1) or with AC (2). */
    private static List<Object> run(Guest g, long address, int access, int privilege, int value) {
        Cpu c = g.cpu;
        boolean user = privilege == 0;
        g.segment(Cpu.CS, user ? Guest.USER_CODE64 : Guest.KERNEL_CODE, user ? 0xa0fb : 0xa09b);
        g.segment(Cpu.SS, user ? Guest.USER_DATA : Guest.KERNEL_DATA, user ? 0xc0f3 : 0xc093);
        c.systemFlags = privilege == 2 ? Flags.AC | 2 : 2;
        c.updateMode();
        c.cr2 = 0;
        c.r[Cpu.RAX] = 0;
        c.r[Cpu.RSP] = Guest.STACK;
        c.r[Cpu.RDX] = value;
        // Loads and stores go to the immediate that a jump to the page would load.
        c.r[Cpu.RBX] = access == 2 ? address : address + 1;
        g.resume((user ? Guest.USER_CODE : Guest.CODE) + 16L * access);
        int vector = g.runToHandler();
        int tables =
                Arrays.hashCode(
                        g.memory.ram().asSlice(TABLES, 6 * 4096).toArray(ValueLayout.JAVA_LONG));
        return List.of(vector, c.r[Cpu.RAX], c.cr2, g.stack64(0), tables);
    }
}
