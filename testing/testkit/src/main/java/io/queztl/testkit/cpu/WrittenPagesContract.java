package io.queztl.testkit.cpu;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.queztl.machine.cpu.Accelerator;
import io.queztl.machine.cpu.CpuModel;
import io.queztl.machine.cpu.GeneralRegisters;
import io.queztl.machine.cpu.VcpuExit;
import io.queztl.machine.cpu.VmCpus;
import io.queztl.machine.memory.GuestMemory;
import io.queztl.machine.memory.RamRegion;
import io.queztl.machine.memory.SecondStage;
import java.lang.foreign.MemorySegment;
import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

/** The part of {@link AcceleratorContract} that is about which pages were written. */
public abstract class WrittenPagesContract {
    /** The accelerator; one VM is made with it. */
    protected abstract Accelerator accelerator();

    /** Whether it may name a page as written that was only read, as the contract allows. */
    protected boolean takesReadForWritten() {
        return false;
    }

    /**
     * Writes all over the memory from r8 on, by r9 where, in several ways: {@code l: imul rsi, rsi,
     * 0x19660d; add rsi, 0x3c6ef35f; mov rdx, rsi; shr rdx, 20; and rdx, r9; mov [r8+rdx], rsi;
     * lock xadd [r8+rdx+8], rsi; lea rdi, [r8+rdx+16]; mov ecx, 3; mov rax, rsi; rep stosq; push
     * rsi; pop rbx; inc rbp; jmp l}
     */
    private static final String SCATTER =
            "4869f60d6619004881c65ff36e3c4889f248c1ea144c21ca49893410f0490fc1741008498d7c1010"
                    + "b9030000004889f0f348ab565b48ffc5ebc6";

    private static void scatter(TestMachine m, int index) {
        long[] registers = new long[GeneralRegisters.COUNT];
        registers[6] = 12345 + index;
        registers[8] = TestMachine.FREE - 4;
        registers[9] = (16 << 20) - 8;
        m.start(index, SCATTER, registers);
    }

    /** Takes the pages that are dirty now, and their content; returns how many. */
    private static int copyDirty(GuestMemory memory, MemorySegment copy) {
        int pages = 0;
        for (RamRegion r : memory.regions()) {
            for (long at = 0; at < r.bytes(); at += SecondStage.PAGE_SIZE) {
                long page = r.guestPhysical() + at;
                if ((memory.secondStage().state(page) & SecondStage.DIRTY) != 0) {
                    memory.secondStage().clear(page, SecondStage.DIRTY);
                    long offset = r.ramOffset() + at;
                    MemorySegment.copy(memory.ram(), offset, copy, offset, SecondStage.PAGE_SIZE);
                    pages++;
                }
            }
        }
        return pages;
    }

    /** How often the memory of a running guest is copied; a slow host takes fewer rounds. */
    protected int copyRounds() {
        return 50;
    }

    @Test
    void ramThatIsPluggedLater_isWritten_andReported() throws Exception {
        long plugged = 5L << 30;
        Accelerator accelerator = accelerator();
        CpuModel model = accelerator.cpuModels().getLast();
        try (TestMachine m = new TestMachine(accelerator, 1, model, 6L << 30)) {
            m.cpus.watchWrites(true);
            m.memory.plugUpTo(2L << 30);
            m.memory.plugUpTo(plugged + (128 << 20));
            m.mapAtDevice(plugged);
            long[] registers = new long[GeneralRegisters.COUNT];
            registers[0] = TestMachine.DEVICE;
            m.start(0, "488900ebfe", registers); // mov [rax], rax; jmp $
            m.run(0);
            await().until(() -> m.memory.read64(plugged) == TestMachine.DEVICE);
            await().until(() -> {
                m.cpus.gatherWrites();
                return (m.memory.secondStage().state(plugged) & SecondStage.DIRTY) != 0;
            });
        }
    }

    /** As a migration does it: the guest runs while its memory is copied, again and again. */
    @Test
    void copyOfDirtyPages_isTheMemoryOfARunningGuest() throws Exception {
        try (TestMachine m = new TestMachine(accelerator(), 2)) {
            scatter(m, 0);
            scatter(m, 1);
            VcpuRunner first = m.run(0);
            VcpuRunner second = m.run(1);
            AtomicBoolean stop = new AtomicBoolean();
            Thread device =
                    Thread.ofPlatform()
                            .start(() -> {
                                for (int n = 0; !stop.get(); n++) {
                                    long at = n * 7919L * 4096 % (8 << 20);
                                    m.memory.write32(TestMachine.RAM - 8 - at, n);
                                }
                            });
            MemorySegment copy = MemorySegment.ofArray(new byte[(int) TestMachine.RAM]);
            m.cpus.watchWrites(true);
            MemorySegment.copy(m.memory.ram(), 0, copy, 0, TestMachine.RAM);
            for (int round = 0; round < copyRounds(); round++) {
                await().until(() -> {
                    m.cpus.gatherWrites();
                    return copyDirty(m.memory, copy) > 0;
                });
            }
            first.close();
            second.close();
            stop.set(true);
            device.join();
            m.cpus.gatherWrites();
            copyDirty(m.memory, copy);
            assertThat(m.memory.ram().asSlice(0, TestMachine.RAM).mismatch(copy)).isEqualTo(-1);
            assertThat(first.end()).isNull();
            assertThat(second.end()).isNull();
        }
    }

    private static Set<Long> dirty(GuestMemory memory) {
        Set<Long> pages = new HashSet<>();
        for (long page = 0; page < TestMachine.RAM; page += SecondStage.PAGE_SIZE) {
            if ((memory.secondStage().clear(page, SecondStage.DIRTY) & SecondStage.DIRTY) != 0) {
                pages.add(page);
            }
        }
        return pages;
    }

    /** For what else is known of a VM that has written thousands of pages unasked. */
    protected void checkAfterManyPages(VmCpus cpus) {}

    @Test
    void manyPages_betweenTwoLooks_areAllDirty() {
        try (TestMachine m = new TestMachine(accelerator(), 1)) {
            int pages = 4096;
            long[] registers = new long[GeneralRegisters.COUNT];
            registers[1] = pages;
            registers[7] = TestMachine.FREE;
            // l: mov [rdi], rdi; add rdi, 0x1000; dec ecx; jnz l; hlt
            m.start(0, "48893f4881c700100000ffc975f2f4", registers);
            m.cpus.watchWrites(true);
            assertThat(Runs.toHalt(m.vcpu(0))).isInstanceOf(VcpuExit.Halted.class);
            m.cpus.gatherWrites();
            Set<Long> dirty = dirty(m.memory);
            assertThat(
                            LongStream.range(0, pages)
                                    .map(n -> TestMachine.FREE + n * SecondStage.PAGE_SIZE))
                    .allMatch(dirty::contains);
            checkAfterManyPages(m.cpus);
        }
    }

    @Test
    void pagesThatNobodyWrites_areNotDirty() {
        try (TestMachine m = new TestMachine(accelerator(), 1)) {
            // mov [rdi], rax; mov rbx, [rsi]; hlt
            String code = "488907488b1ef4";
            long[] registers = new long[GeneralRegisters.COUNT];
            registers[6] = 6 << 20;
            registers[7] = 5 << 20;
            m.start(0, code, registers);
            m.cpus.watchWrites(true);
            assertThat(Runs.toHalt(m.vcpu(0))).isInstanceOf(VcpuExit.Halted.class);
            m.cpus.gatherWrites();
            // Page tables are written by the CPU itself, and some name what was only executed.
            assertThat(dirty(m.memory))
                    .contains(5L << 20)
                    .doesNotContain((takesReadForWritten() ? 7L : 6L) << 20)
                    .hasSizeLessThan(10);
            m.cpus.gatherWrites();
            assertThat(dirty(m.memory)).isEmpty();

            m.start(0, code, registers);
            dirty(m.memory);
            assertThat(Runs.toHalt(m.vcpu(0))).isInstanceOf(VcpuExit.Halted.class);
            m.cpus.gatherWrites();
            assertThat(dirty(m.memory)).as("written again").contains(5L << 20);

            m.cpus.watchWrites(false);
            m.start(0, code, registers);
            assertThat(Runs.toHalt(m.vcpu(0))).isInstanceOf(VcpuExit.Halted.class);
            m.cpus.gatherWrites();
            assertThat(dirty(m.memory)).as("not watched").isEmpty();
        }
    }
}
