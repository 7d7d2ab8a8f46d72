package io.queztl.linux;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(60)
class TerminalTest {
    private static final long TIOCSWINSZ = 0x5414;

    @Test
    void noTerminal_isSaidSoAndRefusesRawMode() {
        try (Arena arena = Arena.ofConfined()) {
            long path = arena.allocateFrom("/dev/null").address();
            int descriptor = (int) LibcFunction.variadic("open").call(path, 0);
            Terminal terminal = new Terminal(descriptor);
            assertThat(terminal.isTerminal()).isFalse();
            assertThat(terminal.isForeground()).isTrue();
            assertThat(terminal.size()).isEqualTo(new Terminal.Size(0, 0));
            assertThatThrownBy(() -> terminal.raw(true))
                    .isInstanceOf(LinuxException.class)
                    .hasMessageContaining("tcgetattr");
            LibcFunction.close(descriptor);
        }
    }

    @Test
    void size_isWhatTheOtherEndSays() {
        try (Pty pty = Pty.open();
                Arena arena = Arena.ofConfined()) {
            MemorySegment size = arena.allocateFrom(ValueLayout.JAVA_SHORT, new short[4]);
            size.set(ValueLayout.JAVA_SHORT, 0, (short) 43);
            size.set(ValueLayout.JAVA_SHORT, 2, (short) 132);
            LibcFunction.variadic("ioctl").call(pty.master(), TIOCSWINSZ, size.address());
            assertThat(new Terminal(pty.terminal()).size()).isEqualTo(new Terminal.Size(43, 132));
        }
    }

    @Test
    void rawMode_passesBytesUnchangedUntilItIsClosed() {
        try (Pty pty = Pty.open()) {
            Terminal terminal = new Terminal(pty.terminal());
            assertThat(terminal.isTerminal()).isTrue();
            assertThat(printed(pty)).isEqualTo("a\r\n");
            Terminal.RawMode raw = terminal.raw(true);
            assertThat(printed(pty)).isEqualTo("a\n");
            write(pty.master(), "\3"); // would be a signal, and echoed as ^C
            assertThat(read(pty.terminal())).isEqualTo("\3");
            raw.close();
            assertThat(printed(pty)).isEqualTo("a\r\n");
            raw.close();
            terminal.raw(false); // input only
            assertThat(printed(pty)).isEqualTo("a\r\n");
            write(pty.master(), "\3");
            assertThat(read(pty.terminal())).isEqualTo("\3");
        }
    }

    @Test
    void terminalThatIsGone_isNoErrorAtTheEnd() {
        Pty pty = Pty.open();
        Terminal.RawMode raw = new Terminal(pty.terminal()).raw(true);
        pty.close();
        raw.close();
        assertThat(new Terminal(pty.terminal()).isTerminal()).isFalse();
    }

    /** What the other end sees of a line that the program prints. */
    private static String printed(Pty pty) {
        write(pty.terminal(), "a\n");
        return read(pty.master());
    }

    private static void write(int descriptor, String text) {
        try (Arena arena = Arena.ofConfined()) {
            long bytes = arena.allocateFrom(text).address();
            assertThat(LibcFunction.ofLong("write").call(descriptor, bytes, text.length()))
                    .isEqualTo(text.length());
        }
    }

    private static String read(int descriptor) {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment bytes = arena.allocate(64);
            LibcFunction.ofLong("read").call(descriptor, bytes.address(), 63);
            return bytes.getString(0);
        }
    }
}
