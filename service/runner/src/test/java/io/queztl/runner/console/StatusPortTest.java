package io.queztl.runner.console;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

class StatusPortTest {
    private int ready;
    private final StatusPort port = new StatusPort();

    private void guestSends(String text) throws IOException {
        port.write(text.getBytes(US_ASCII));
    }

    @Test
    void status_nothingSent_isEmpty() {
        assertThat(port.status()).isEmpty();
    }

    @Test
    void status_lineSentInPieces_isParsed() throws IOException {
        guestSends("stat");
        guestSends("us=1");
        guestSends("7");
        assertThat(port.status()).isEmpty();
        guestSends("\r\n");
        assertThat(port.status()).hasValue(17);
    }

    @Test
    void status_tooLarge_keepsLowByte() throws IOException {
        guestSends("status=999\n");
        assertThat(port.status()).hasValue(999 & 0xff);
    }

    @Test
    void ready_saidTwice_isToldOnce() throws IOException {
        port.whenReady(() -> ready++);
        guestSends("rea");
        assertThat(ready).isZero();
        guestSends("dy\r\n");
        guestSends("ready\r\nstatus=3\r\n");
        assertThat(ready).isEqualTo(1);
        assertThat(port.status()).hasValue(3);
    }

    @Test
    void wantOfMemory_isSaidBeforeTheStatus() throws IOException {
        guestSends("ready\r\n");
        assertThat(port.isOutOfMemory()).isFalse();
        guestSends("oom\r\nstatus=137\r\n");
        assertThat(port.isOutOfMemory()).isTrue();
        assertThat(port.status()).hasValue(137);
    }

    @Test
    void write_endlessGarbage_isBounded() throws IOException {
        for (int i = 0; i < 10_000; i++) {
            guestSends("garbage");
        }
        guestSends("status=0\n");
        assertThat(port.status()).isEmpty();
    }

    @Test
    void status_behindManyOrdersThatTheTerminalRepeats_isFound() throws IOException {
        assertThat(port.isListening()).isFalse();
        guestSends("hears\r\nready\r\n");
        for (int i = 0; i < 100; i++) {
            guestSends("time 1790000000\r\n");
        }
        guestSends("status=5\r\n");
        assertThat(port.isListening()).isTrue();
        assertThat(port.status()).hasValue(5);
    }

    @Test
    void whenListening_reportedBeforeOrAfter_runsOnce() throws IOException {
        int[] runs = new int[2];
        port.whenListening(() -> runs[0]++);
        assertThat(runs[0]).isZero();
        guestSends("hears\r\n");
        guestSends("hears\r\n");
        port.whenListening(() -> runs[1]++);
        assertThat(runs).containsExactly(1, 1);
    }

    @Test
    void reasonOfAFailedStart_isNotTakenForAStatus() {
        StatusPort port = new StatusPort();
        byte[] line = "failed=127 no program 'status=3'\n".getBytes(StandardCharsets.US_ASCII);
        port.write(line, 0, line.length);
        assertThat(port.failure()).isEqualTo("127 no program 'status=3'");
        assertThat(port.status()).isEmpty();
    }

    @Test
    void guestThatAsksAgainAfterAReboot_isAnsweredAgain() {
        StatusPort rebooting = new StatusPort();
        StatusPortState powerOn = rebooting.state();
        AtomicInteger answers = new AtomicInteger();
        "asks\n".chars().forEach(rebooting::write);
        rebooting.whenAsking(answers::incrementAndGet);
        rebooting.reset(powerOn);
        assertThat(answers).hasValue(1);
        "asks\nready\n".chars().forEach(rebooting::write);
        assertThat(answers).hasValue(2);
    }
}
