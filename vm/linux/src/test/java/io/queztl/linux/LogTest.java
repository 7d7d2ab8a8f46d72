package io.queztl.linux;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class LogTest {
    private final List<LogEntry> entries = new ArrayList<>();
    private final List<String> events = new ArrayList<>();

    @BeforeEach
    void capture() {
        Log.writeTo(entries::add);
        Log.recordIn(events::add);
    }

    @AfterEach
    void release() {
        Log.writeTo(null);
        Log.recordIn(null);
        Log.setDebug(false);
    }

    @Test
    void warning_hasTimeAndLevel_andBecomesAnEvent() {
        Log.warn(LogTest.class, "cannot write", new IOException("it broke"), "try again");

        assertThat(events).containsExactly("cannot write: it broke; try again.");
        assertThat(entries.getFirst().brief()).isEqualTo("queztl: warning: " + events.getFirst());
        assertThat(entries.getFirst().timed())
                .matches("[-0-9]{10}T[:0-9]{8}\\.[0-9]{3}Z WARNING queztl: cannot write.*");
    }

    @Test
    void debugLines_areOffUntilRequested_andNeverEvents() {
        Log.debugf(LogTest.class, "step %d", 1);
        Log.warn(LogTest.class, "cannot wait", new InterruptedException(), "try again");
        assertThat(entries).isEmpty();

        Log.setDebug(true);
        Log.debugf(LogTest.class, "step %d", 2);
        assertThat(entries.getFirst().brief()).endsWith("Z DEBUG LogTest: step 2");
        assertThat(events).isEmpty();
    }

    @Test
    void passwordInAForeignException_reachesNeitherLogNorEvents() {
        Log.error(LogTest.class, "cannot reach http://me:hush@a", new IOException("s3://k:hush@b"));

        assertThat(entries.getFirst().timed()).contains("s3://k:***@b").doesNotContain("hush");
        assertThat(events).containsExactly("cannot reach http://me:***@a");
    }

    @Test
    void foreignText_forgesNoLine_andIsCut() {
        String hostile = "a\r\nb\033[2J" + Character.toString(0x2028) + "c" + "x".repeat(99_999);
        Log.error(LogTest.class, hostile, new IllegalStateException(hostile));

        List<String> lines = entries.getFirst().timed().lines().toList();
        assertThat(lines.getFirst()).contains("ERROR queztl: a  b [2J cx").hasSizeLessThan(5000);
        assertThat(lines.subList(1, lines.size()))
                .isNotEmpty()
                .allMatch(line -> line.startsWith("    "));
    }

    @Test
    void floodFromOnePlace_isLimited_andHidesNoOtherWarning() {
        for (int i = 0; i < 1000; i++) {
            Log.warn(LogTest.class, "packet " + i);
        }
        Log.warn(LogTest.class, "another");

        assertThat(events).hasSize(11).endsWith("packet 9", "another");
    }

    @Test
    void limit_passesALaterMessage_withTheNumberLeftOut() {
        LogLimit limit = new LogLimit(2, 300, 60);
        assertThat(limit.admit("here", "a", 0)).isEqualTo("a");
        assertThat(limit.admit("here", "a", 1)).isNull();
        assertThat(limit.admit("here", "b", 2)).isEqualTo("b (1 similar left out)");
        assertThat(limit.admit("here", "c", TimeUnit.SECONDS.toNanos(299))).isNull();
        assertThat(limit.admit("here", "d", TimeUnit.SECONDS.toNanos(300)))
                .isEqualTo("d (1 similar left out)");
    }

    @Test
    void failureOfTheDestination_isNotLoggedInTurn() {
        Log.recordIn(_ -> Log.warn(LogTest.class, "cannot record"));
        Log.warn(LogTest.class, "first");

        assertThat(entries).extracting(LogEntry::message).containsExactly("first");
    }
}
