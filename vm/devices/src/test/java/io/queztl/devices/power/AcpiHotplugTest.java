package io.queztl.devices.power;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import io.queztl.devices.power.AcpiHotplugState.Module;
import io.queztl.machine.memory.GuestMemory;
import io.queztl.testkit.random.Seeds;
import io.queztl.testkit.state.SnapshotContract;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;

class AcpiHotplugTest {
    private static final long MIB = 1 << 20;
    private static final long BLOCK = 128 * MIB;

    @AutoClose private final GuestMemory memory = new GuestMemory(8192 * MIB);
    private final List<Integer> initialized = new ArrayList<>();
    private int running;

    private final class Machine implements AcpiHotplug.Machine {
        @Override
        public void signal() {}

        @Override
        public void initialize(int cpu) {
            initialized.add(cpu);
        }

        @Override
        public void run(int cpus) {
            running = cpus;
        }

        @Override
        public long bootBytes(long plugged, long first) {
            return plugged;
        }

        @Override
        public void describe(int cpus) {}
    }

    private AcpiHotplug slots(long bootBytes) {
        memory.bootBytes(bootBytes);
        return new AcpiHotplug(memory, 1, 4, new Machine());
    }

    private static long cpu(int index) {
        return (long) (AcpiHotplug.MODULES + index) * AcpiHotplug.SLOT_BYTES;
    }

    /** Reads a number byte by byte, as the guest's ACPI methods do. */
    private static long number(AcpiHotplug slots, long offset) {
        long value = 0;
        for (int i = 0; i < Long.BYTES; i++) {
            value |= (slots.read(offset + i, 1) & 0xff) << (8 * i);
        }
        return value;
    }

    @Test
    void cpu_isAnnouncedOnce_andLeavesOnlyWhenTheHostAsks() throws Exception {
        AcpiHotplug slots = slots(512 * MIB);
        slots.plugCpus(3);
        assertThat(initialized).containsExactly(1, 2);
        assertThat(List.of(slots.read(cpu(2), 1), slots.read(cpu(3), 1))).containsExactly(15L, 0L);
        assertThat(slots.read(cpu(2) + 1, 1)).isOne();
        assertThat(slots.read(cpu(2) + 1, 1)).isZero();

        slots.write(cpu(2), 1, 0);
        assertThat(slots.ejectCpu(0)).isFalse();
        assertThat(slots.read(cpu(2) + 1, 1)).isEqualTo(3);
        slots.write(cpu(1), 1, 0);
        assertThat(running).isEqualTo(3);
        slots.write(cpu(2), 1, 0);
        assertThat(List.of(running, slots.cpus())).containsOnly(2);
    }

    @Test
    void randomGrowth_givesAlignedModulesOfUnusedRam_untilTheMaximum() {
        Random random = new Random(Seeds.seed("AcpiHotplugTest"));
        for (int round = 0; round < 200; round++) {
            long boot = random.nextLong(64, 8000) * MIB;
            AcpiHotplug slots = slots(boot);
            AcpiHotplugState powerOn = slots.state();
            long most = random.nextBoolean() ? BLOCK : 20 * BLOCK;
            while (slots.memoryBytes() < slots.maxMemoryBytes()) {
                long wanted = slots.memoryBytes() + random.nextLong(1, most);
                wanted = Math.min(wanted, slots.maxMemoryBytes());
                slots.plugMemory(wanted);
                assertThat(slots.memoryBytes()).isBetween(wanted, wanted + BLOCK - 1);
            }
            long seen = boot;
            long end = memory.address(boot - 1) + 1;
            for (long at = 0; at < cpu(0) && slots.read(at, 1) != 0; at += AcpiHotplug.SLOT_BYTES) {
                long address = number(slots, at + 8);
                long bytes = number(slots, at + 24);
                assertThat(address).isGreaterThanOrEqualTo(end);
                assertThat((address | bytes) % BLOCK).isZero();
                assertThat(memory.isRam(address, bytes)).isTrue();
                end = number(slots, at + 16) + 1;
                assertThat(end).isEqualTo(address + bytes);
                seen += bytes;
            }
            slots.reset(powerOn);
            assertThat(List.of(memory.bootBytes(), slots.memoryBytes())).containsOnly(seen);
        }
    }

    @Test
    void impossibleState_isRefused() {
        AcpiHotplug slots = slots(512 * MIB);
        List<Module> inTheHole = List.of(new Module(3072 * MIB, BLOCK));
        for (AcpiHotplugState state :
                List.of(
                        new AcpiHotplugState(5, false, MIB, List.of(), List.of()),
                        new AcpiHotplugState(1, true, MIB, List.of(), List.of()),
                        new AcpiHotplugState(1, false, -1, List.of(), List.of()),
                        new AcpiHotplugState(1, false, MIB, inTheHole, List.of()))) {
            assertThatIllegalArgumentException().isThrownBy(() -> slots.restore(state));
        }
    }

    @Nested
    class Snapshot extends SnapshotContract<AcpiHotplug, AcpiHotplugState> {
        @Override
        protected AcpiHotplug create() {
            return slots(512 * MIB);
        }

        @Override
        protected void use(AcpiHotplug device) {
            device.plugCpus(2);
            device.plugMemory(4096 * MIB);
        }

        @Override
        protected void change(AcpiHotplug device) {
            device.reset(device.state());
        }
    }
}
