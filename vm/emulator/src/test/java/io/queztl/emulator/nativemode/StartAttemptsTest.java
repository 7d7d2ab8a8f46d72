package io.queztl.emulator.nativemode;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.linux.LinuxException;
import java.util.List;
import org.junit.jupiter.api.Test;

class StartAttemptsTest {
    private static final long SECOND = 1_000_000_000;
    private static final Throwable FORBIDDEN = new LinuxException("seccomp", 1);

    private final StartAttempts attempts = new StartAttempts(0);

    @Test
    void shortages_onlyDelayTheNextAttempt() {
        List<Throwable> shortages =
                List.of(
                        new LinuxException("memfd_create", 24),
                        new SandboxException("", new LinuxException("clone", 11)),
                        new SandboxException("", new OutOfMemoryError("no thread")));
        for (int n = 0; n < 100; n++) {
            long now = n * 30 * SECOND;
            assertThat(attempts.isDue(now)).isTrue();
            attempts.failed(shortages.get(n % shortages.size()), now);
            assertThat(attempts.isDue(now + SECOND / 10)).isFalse();
        }
        assertThat(attempts.isRefused()).isFalse();
    }

    @Test
    void secondRefusal_isFinal() {
        attempts.failed(FORBIDDEN, 0);
        assertThat(attempts.isRefused()).isFalse();
        attempts.failed(FORBIDDEN, SECOND);
        assertThat(attempts.isRefused()).isTrue();
    }

    @Test
    void hostThatHasAllowedIt_neverCountsAsRefusing() {
        attempts.succeeded();
        attempts.failed(FORBIDDEN, 0);
        attempts.failed(FORBIDDEN, SECOND);
        assertThat(attempts.isRefused()).isFalse();
    }
}
