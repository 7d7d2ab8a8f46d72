package io.queztl.emulator.interpret;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.queztl.emulator.ExecutionMode;
import io.queztl.emulator.QuietInterrupts;
import io.queztl.emulator.cpu.Cpu;
import io.queztl.emulator.cpu.CpuidTable;
import io.queztl.emulator.cpu.Shared;
import io.queztl.emulator.decode.Decoder;
import io.queztl.emulator.ops.Reset;
import io.queztl.machine.bus.Bus;
import io.queztl.machine.memory.GuestMemory;
import io.queztl.machine.time.VmClock;
import java.util.Objects;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/** The blocks of two vCPUs, and writes to code that come from elsewhere meanwhile. */
@ParameterizedClass
@EnumSource
final class CodeCacheTest {
    private static final int CODE = 0x1000;

    private final GuestMemory memory = new GuestMemory(1 << 20);
    private final Shared shared;
    private final Cpu first;
    private final Cpu second;
    private volatile int published;
    private volatile boolean done;

    CodeCacheTest(ExecutionMode mode) {
        shared = new Shared(memory, new Bus(), 2, mode);
        first = cpu(0);
        second = cpu(1);
    }

    private Cpu cpu(int index) {
        Cpu c =
                new Cpu(
                        index,
                        shared,
                        new Bus(),
                        new QuietInterrupts(),
                        new VmClock(),
                        CpuidTable.max());
        Reset.powerOn(c);
        c.waitForSipi = false;
        c.base[Cpu.CS] = 0;
        c.rip = CODE;
        c.updateMode();
        return c;
    }

    @BeforeEach
    void movEaxAndHalt() {
        memory.write(CODE, new byte[] {0x66, (byte) 0xb8, 0, 0, 0, 0, (byte) 0xf4});
    }

    @AfterEach
    void close() {
        memory.close();
    }

    private Block decode(Cpu c) {
        // As two vCPUs do that look for the same block at the same time.
        Decoder decoder = new Decoder(c.cpuid.features());
        return shared.codeCache.decode(c, new CodeCache.Workspace(decoder), CODE, CODE, 64);
    }

    @Test
    void blockThatTwoMade_isValidOnce() {
        Block one = decode(first);
        Block two = decode(second);
        assertThat(one.valid).isFalse();
        assertThat(two.valid).isTrue();
        assertThat(shared.codeCache.find(two.key)).isSameAs(two);
    }

    /**
     * One holds the machine code and needs the page, if it asks too late; the other the reverse.
     */
    @Test
    @Timeout(300)
    void callThatIsTranslated_whileAnotherReplacesCode_blocksNobody() throws Exception {
        HotMachineCode hot = shared.codeCache.hotMachineCode;
        assumeTrue(hot != null, "this mode has no machine code");
        Objects.requireNonNull(hot);
        int call = CODE + 0x100;
        memory.write(call, new byte[] {0x66, (byte) 0xe8, 0, 1, 0, 0}); // call $+0x106
        first.flat = true;
        CodeCache cache = shared.codeCache;
        CodeCache.Workspace workspace =
                new CodeCache.Workspace(new Decoder(first.cpuid.features()));
        Block caller = cache.decode(first, workspace, call, call, 64);
        Thread other =
                Thread.ofPlatform()
                        .daemon()
                        .start(() -> {
                            while (!done) {
                                Block b = cache.find(caller.key - 4 * (call - CODE));
                                if (b != null && b.host != null) {
                                    Block _ = decode(second);
                                }
                            }
                        });
        for (int round = 0; round < 20_000; round++) {
            Block b = cache.decode(first, workspace, call, call, 64);
            hot.hot(first, decode(first));
            hot.hot(first, b);
            assertThat(b.host).isNotNull();
        }
        done = true;
        other.join();
    }

    @Test
    void writtenCode_leavesNoValidBlock() {
        Block one = decode(first);
        Block two = decode(second);
        memory.write8(CODE + 2, 1);
        assertThat(one.valid).isFalse();
        assertThat(two.valid).isFalse();
        assertThat(shared.codeCache.find(two.key)).isNull();
    }

    /** A vCPU may be between the reading of an instruction's first word and of its second. */
    @Test
    void writtenCode_leavesImmediatesAsTheyWere() {
        memory.write8(CODE + 2, 1);
        Block one = decode(first);
        memory.write8(CODE + 2, 2);
        assertThat(Words.form(one.words[0])).isEqualTo(Forms.STOP);
        assertThat(one.words[1]).isEqualTo(1);
    }

    @Test
    void writesBesideCode_leaveTheBlock() {
        Block one = decode(first);
        first.mem.store8(CODE - 1, 1);
        first.mem.store64(CODE + one.bytes, 1);
        first.mem.store64(CODE + 0xff8, 1);
        assertThat(one.valid).isTrue();
        first.mem.store8(CODE + one.bytes - 1, 0xf4);
        assertThat(one.valid).isFalse();
    }

    /** As a kernel does with pages that were a program's: one write to each page is enough. */
    @ParameterizedTest
    @ValueSource(ints = {0xaa, 0xa4})
    void pageThatIsFilledOrCopiedTo_isPlainAtOnce(int string) {
        Block one = decode(first);
        memory.fill(0x4000, 0x1000, (byte) 0x90);
        // mov di, 0x1000; mov si, 0x4000; mov cx, 0x1000; mov al, 0x90; rep stosb or movsb; hlt
        byte[] code = {
            (byte) 0xbf,
            0,
            0x10,
            (byte) 0xbe,
            0,
            0x40,
            (byte) 0xb9,
            0,
            0x10,
            (byte) 0xb0,
            (byte) 0x90,
            (byte) 0xf3,
            (byte) string,
            (byte) 0xf4
        };
        memory.write(0x3000, code);
        first.rip = 0x3000;
        new Interpreter(first).run();
        assertThat(one.valid).isFalse();
        assertThat(memory.read8(CODE + 0xfff)).isEqualTo(0x90);
        assertThat(memory.read8(CODE + 0x1000)).isZero();
        assertThat(first.counters.fills[1]).isLessThan(5);
    }

    /** As a chipset does that shows ROM in place of RAM. */
    @Test
    void pageWithOtherMemoryBehind_runsTheOtherCode() {
        Interpreter interpreter = new Interpreter(first);
        interpreter.run();
        assertThat((int) first.r[Cpu.RAX]).isZero();
        memory.write(0x2000, new byte[] {0x66, (byte) 0xb8, 7, 0, 0, 0, (byte) 0xf4});
        memory.remap(CODE, 0x1000, 0x2000, true);
        first.halted = false;
        first.rip = CODE;
        interpreter.run();
        assertThat((int) first.r[Cpu.RAX]).isEqualTo(7);
        first.mem.store8(CODE + 2, 9);
        assertThat(memory.read8(0x2002)).isEqualTo(7);
        memory.remap(CODE, 0x1000, CODE, false);
        first.mem.store8(CODE + 2, 9);
        assertThat(memory.read8(CODE + 2)).isEqualTo(9);
    }

    @Test
    void blockThatWasInvalidated_forgetsItsSuccessors() {
        Block one = decode(first);
        one.successor0 = one;
        one.successor1 = one;
        memory.write8(CODE + 2, 1);
        assertThat(one.successor0).isNull();
        assertThat(one.successor1).isNull();
    }

    @Test
    void coldBlock_isDropped_andItsSuccessorNoticesWritesToIt() {
        Block one = decode(first);
        shared.codeCache.dropCold();
        assertThat(one.valid).isFalse();
        assertThat(shared.codeCache.find(one.key)).isNull();
        Block two = decode(first);
        assertThat(shared.codeCache.find(two.key)).isSameAs(two);
        first.mem.store8(CODE + 2, 1);
        assertThat(two.valid).isFalse();
    }

    @Test
    void coldBlocksThatAreDroppedWhileTheyRun_changeNoResult() throws InterruptedException {
        // mov ecx, 1000; inc eax; dec ecx; jnz -6; hlt
        byte[] code = {
            0x66, (byte) 0xb9, (byte) 0xe8, 3, 0, 0, 0x66, 0x40, 0x66, 0x49, 0x75, -6, (byte) 0xf4
        };
        memory.write(CODE, code);
        Interpreter interpreter = new Interpreter(first);
        Thread other =
                Thread.ofPlatform()
                        .daemon()
                        .start(() -> {
                            while (!done) {
                                shared.codeCache.dropCold();
                                interpreter.forgetDead();
                            }
                        });
        try {
            for (int k = 0; k < 2_000; k++) {
                first.halted = false;
                first.rip = CODE;
                first.r[Cpu.RAX] = 0;
                interpreter.run();
                assertThat((int) first.r[Cpu.RAX]).isEqualTo(1000);
            }
        } finally {
            done = true;
            other.join();
        }
    }

    @Test
    void codeWrittenByDevices_isSeenByWhatRunsLater() throws InterruptedException {
        Interpreter interpreter = new Interpreter(first);
        Thread device =
                Thread.ofPlatform()
                        .daemon()
                        .start(() -> {
                            for (int n = 1; !done; n++) {
                                memory.write32(CODE + 2, n);
                                published = n;
                                if ((n & 15) == 0) {
                                    Thread.yield();
                                }
                            }
                        });
        try {
            for (int k = 0; k < 50_000; k++) {
                int least = published;
                first.halted = false;
                first.rip = CODE;
                first.r[Cpu.RAX] = -1;
                interpreter.run();
                assertThat((int) first.r[Cpu.RAX]).isGreaterThanOrEqualTo(least);
            }
        } finally {
            done = true;
            device.join();
        }
    }
}
