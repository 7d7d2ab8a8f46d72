package io.queztl.machine.memory;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.lang.foreign.MemorySegment;
import java.util.ArrayList;
import java.util.List;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.Test;

class GuestMemoryTest {
    private static final int PAGE = SecondStage.PAGE_SIZE;
    private static final long RAM = 4 * PAGE;
    private static final long FOUR_GIB = 1L << 32;

    @Test
    void ramBehindThreeGib_isAtFourGib() {
        try (GuestMemory memory = new GuestMemory(GuestMemory.LOW_RAM_LIMIT + 2 * PAGE)) {
            assertThat(memory.regions())
                    .containsExactly(
                            new RamRegion(0, GuestMemory.LOW_RAM_LIMIT, 0),
                            new RamRegion(FOUR_GIB, 2 * PAGE, GuestMemory.LOW_RAM_LIMIT));
            memory.write64(FOUR_GIB + 8, 5);
            assertThat(memory.ram().get(GuestMemory.I64, GuestMemory.LOW_RAM_LIMIT + 8))
                    .isEqualTo(5);
            assertThat(memory.isRam(GuestMemory.LOW_RAM_LIMIT - 4, 4)).isTrue();
            assertThat(memory.isRam(GuestMemory.LOW_RAM_LIMIT - 4, 5)).isFalse();
            assertThat(memory.isRam(FOUR_GIB - 1, 2)).isFalse();
            assertThat(memory.secondStage().ramPage(GuestMemory.LOW_RAM_LIMIT)).isEqualTo(-1);
            assertThat(memory.secondStage().ramPage(FOUR_GIB + PAGE + 1))
                    .isEqualTo(GuestMemory.LOW_RAM_LIMIT + PAGE);
        }
    }

    @Test
    void numbers_areLittleEndianAtAnyAddress() {
        try (GuestMemory memory = new GuestMemory(RAM)) {
            memory.write64(PAGE - 3, 0x8877_6655_4433_2211L);
            assertThat(memory.read8(PAGE - 3)).isEqualTo(0x11);
            assertThat(memory.read16(PAGE - 2)).isEqualTo(0x3322);
            assertThat(memory.read32(PAGE + 1)).isEqualTo(0x8877_6655);
            memory.write8(PAGE, 0xff);
            memory.write16(PAGE + 1, 0xfffe);
            memory.write32(PAGE + 3, -3);
            byte[] bytes = new byte[9];
            memory.read(PAGE - 3, bytes, 1, 8);
            assertThat(bytes).containsExactly(0, 0x11, 0x22, 0x33, -1, -2, -1, -3, -1);
        }
    }

    /** Devices are given addresses by the guest: none leads anywhere but into its RAM. */
    @Test
    void addressOutsideRam_isRefusedByEveryDoor() {
        try (GuestMemory memory = new GuestMemory(RAM)) {
            for (long address : new long[] {RAM - 1, RAM, -1, -8, Long.MIN_VALUE, Long.MAX_VALUE}) {
                refused(() -> memory.read16(address));
                refused(() -> memory.read32(address));
                refused(() -> memory.read64(address));
                refused(() -> memory.write16(address, 1));
                refused(() -> memory.write32(address, 1));
                refused(() -> memory.write64(address, 1));
                refused(() -> memory.read(address, new byte[2], 0, 2));
                refused(() -> memory.write(address, new byte[2]));
                refused(() -> memory.write(address, MemorySegment.ofArray(new byte[2])));
                refused(() -> memory.prepare(address, 2));
                refused(() -> memory.fill(address, 2, (byte) 1));
                refused(() -> memory.offset(address, 2));
            }
            refused(() -> memory.read8(RAM));
            refused(() -> memory.write8(-1, 1));
            refused(() -> memory.fill(1, Long.MAX_VALUE, (byte) 1));
            refused(() -> memory.offset(0, -1));
            refused(() -> memory.discard(RAM, PAGE));
            assertThat(memory.ram().mismatch(MemorySegment.ofArray(new byte[(int) RAM])))
                    .isEqualTo(-1);
        }
    }

    private static void refused(ThrowingCallable access) {
        assertThatThrownBy(access).isInstanceOf(GuestMemoryException.class);
    }

    @Test
    void sizesThatCannotBe_areRefused() {
        for (long bytes : new long[] {0, -PAGE, 1, PAGE + 1}) {
            assertThatThrownBy(() -> new GuestMemory(bytes))
                    .isInstanceOf(IllegalArgumentException.class);
        }
        assertThatThrownBy(() -> new GuestMemory(RAM, RAM, 17 << 20, new Backing.Fresh()))
                .isInstanceOf(IllegalArgumentException.class);
    }

    @Test
    void writesPastTheVcpus_areNotedForEachPage() {
        try (GuestMemory memory = new GuestMemory(RAM)) {
            SecondStage stage = memory.secondStage();
            List<Long> code = new ArrayList<>();
            memory.codeWatcher(code::add);
            stage.set(PAGE, SecondStage.CODE);
            memory.write64(PAGE - 4, 1);
            assertThat(code).containsExactly((long) PAGE);
            assertThat(stage.state(0)).isZero();
            stage.dirtyLogging(true);
            memory.write64(PAGE - 4, 1);
            memory.discard(3 * PAGE, PAGE);
            assertThat(stage.state(0)).isEqualTo(SecondStage.DIRTY);
            assertThat(stage.state(PAGE)).isEqualTo(SecondStage.CODE | SecondStage.DIRTY);
            assertThat(stage.state(2 * PAGE)).isZero();
            assertThat(stage.state(3 * PAGE)).isEqualTo(SecondStage.DIRTY);
            stage.dirtyLogging(true);
            assertThat(stage.state(0)).isZero();
            assertThat(stage.state(PAGE)).isEqualTo(SecondStage.CODE);
        }
    }

    @Test
    void gatheredWrites_areDirtyOnce() {
        try (GuestMemory memory = new GuestMemory(RAM)) {
            SecondStage stage = memory.secondStage();
            stage.dirtyLogging(true);
            stage.set(PAGE, SecondStage.TOUCHED);
            assertThat(stage.state(PAGE)).isEqualTo(SecondStage.TOUCHED);
            stage.gather();
            assertThat(stage.clear(PAGE, SecondStage.DIRTY)).isEqualTo(SecondStage.DIRTY);
            stage.gather();
            assertThat(stage.state(PAGE)).isZero();
        }
    }

    @Test
    void remappedPages_areOthersForVcpusAndTheSameForDevices() {
        long rom = PAGE;
        try (GuestMemory memory = new GuestMemory(RAM, RAM, rom, new Backing.Fresh())) {
            SecondStage stage = memory.secondStage();
            assertThat(stage.ramPage(FOUR_GIB - rom)).isEqualTo(RAM);
            assertThat(stage.writeIsSlow(FOUR_GIB - rom)).isTrue();
            refused(() -> memory.write8(FOUR_GIB - rom, 1));
            List<Long> heard = new ArrayList<>();
            memory.mappingWatcher((start, length) -> heard.addAll(List.of(start, length)));

            memory.remap(PAGE, PAGE, RAM, true);

            assertThat(heard).containsExactly((long) PAGE, (long) PAGE);
            assertThat(stage.ramPage(PAGE)).isEqualTo(RAM);
            assertThat(stage.writeIsSlow(PAGE)).isTrue();
            memory.write8(PAGE, 7);
            assertThat(memory.ram().get(GuestMemory.I8, PAGE)).isEqualTo((byte) 7);
            assertThat(memory.rom().get(GuestMemory.I8, 0)).isZero();

            memory.remap(PAGE, PAGE, -1, false);
            assertThat(stage.ramPage(PAGE)).isEqualTo(-1);
            memory.remap(PAGE, PAGE, PAGE, false);
            assertThat(stage.ramPage(PAGE)).isEqualTo(PAGE);
            assertThat(stage.writeIsSlow(PAGE)).isFalse();
        }
    }

    @Test
    void discardedPages_areZero() {
        try (GuestMemory memory = new GuestMemory(RAM)) {
            memory.fill(0, RAM, (byte) 1);
            memory.discard(PAGE, 2 * PAGE);
            assertThat(memory.read8(PAGE - 1)).isOne();
            assertThat(memory.read64(PAGE)).isZero();
            assertThat(memory.read8(3 * PAGE - 1)).isZero();
            assertThat(memory.read8(3 * PAGE)).isOne();
            assertThatThrownBy(() -> memory.discard(1, PAGE))
                    .isInstanceOf(IllegalArgumentException.class);
        }
    }
}
