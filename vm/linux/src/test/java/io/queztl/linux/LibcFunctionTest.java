package io.queztl.linux;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import org.junit.jupiter.api.Test;

class LibcFunctionTest {
    private static final int ENOENT = 2;
    private static final int EBADF = 9;
    private static final int O_CLOEXEC = 0x80000;

    @Test
    void failure_isMinusErrnoOrAnExceptionThatNamesTheCall() {
        LibcFunction fsync = LibcFunction.ofInt("fsync");
        assertThat(fsync.once(-1)).isEqualTo(-EBADF);
        assertThat(fsync.result(-1)).isEqualTo(-EBADF);
        assertThatThrownBy(() -> fsync.call(-1))
                .isInstanceOfSatisfying(
                        LinuxException.class, e -> assertThat(e.errno()).isEqualTo(EBADF))
                .hasMessageContaining("fsync");
        assertThatThrownBy(() -> fsync.call("a sync", -1)).hasMessageContaining("a sync");
    }

    @Test
    void variadicFunction_getsAllItsArguments() {
        try (Arena arena = Arena.ofConfined()) {
            LibcFunction open = LibcFunction.variadic("open");
            assertThat(open.result(arena.allocateFrom("/nowhere").address(), O_CLOEXEC))
                    .isEqualTo(-ENOENT);
            int descriptor =
                    (int) open.call(arena.allocateFrom("/dev/zero").address(), O_CLOEXEC, 0);
            MemorySegment bytes = arena.allocateFrom("ab");
            assertThat(LibcFunction.ofLong("read").call(descriptor, bytes.address(), 1)).isOne();
            assertThat(bytes.toArray(ValueLayout.JAVA_BYTE)).containsExactly(0, 'b', 0);
            LibcFunction.close(descriptor);
            assertThat(LibcFunction.ofInt("fsync").once(descriptor)).isEqualTo(-EBADF);
        }
    }

    @Test
    void sixArguments_arriveInOrder() {
        try (Arena arena = Arena.ofConfined()) {
            long text = arena.allocateFrom("%s %s %s|").address();
            long a = arena.allocateFrom("a").address();
            long b = arena.allocateFrom("b").address();
            long c = arena.allocateFrom("c").address();
            MemorySegment target = arena.allocate(16);
            assertThat(LibcFunction.variadic("sprintf").call(target.address(), text, a, b, c, 0))
                    .isEqualTo(6);
            assertThat(target.getString(0)).isEqualTo("a b c|");
        }
    }
}
