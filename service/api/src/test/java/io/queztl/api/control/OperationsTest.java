package io.queztl.api.control;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.base.json.Json;
import io.queztl.base.json.RecordJson;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

/** What goes over the control socket is a promise to other programs. */
class OperationsTest {
    private static String json(Record record) {
        return Json.write(new TreeMap<>(RecordJson.PLAIN.write(record)));
    }

    @Test
    void requests_haveTheArgumentsThatTheyHad() {
        assertThat(json(new Operation.Stop(true))).isEqualTo("{\"force\":true}");
        assertThat(json(new Operation.Pause())).isEqualTo("{}");
        assertThat(json(new Operation.DiskResize(1, 1L << 33)))
                .isEqualTo("{\"bytes\":8589934592,\"disk\":1}");
        assertThat(json(new Operation.Balloon(null))).isEqualTo("{}");
        assertThat(json(new Operation.Balloon(0L))).isEqualTo("{\"bytes\":0}");
    }

    @Test
    void results_haveTheMembersThatTheyHad() {
        assertThat(
                        Json.write(
                                RecordJson.PLAIN.write(
                                        new Operation.Summary(
                                                "a", 7L, "running", null, 2L, 512L, 3L))))
                .isEqualTo(
                        "{\"name\":\"a\",\"pid\":7,\"state\":\"running\",\"cpus\":2,"
                                + "\"memoryBytes\":512,\"uptimeSeconds\":3}");
        Map<String, Map<String, Number>> sections = Map.of("jvm", Map.of("gcSeconds", 0.5));
        assertThat(json(new Operation.Counters(sections)))
                .isEqualTo("{\"jvm\":{\"gcSeconds\":0.5}}");
    }

    @Test
    void request_whatIsLeftOutOrUnknown_doesNotMatter() throws Exception {
        assertThat(RecordJson.PLAIN.read(Operation.Stop.class, Map.of("later", 1L)))
                .isEqualTo(new Operation.Stop(false));
        assertThat(RecordJson.PLAIN.read(Operation.Exec.class, Map.of("script", "ls")))
                .isEqualTo(Operation.Exec.script("ls"));
        assertThat(
                        RecordJson.PLAIN.read(
                                Operation.Counters.class,
                                Map.of("cpu", Map.of("executed", 1L, "seconds", 0.5))))
                .isEqualTo(
                        new Operation.Counters(
                                Map.of("cpu", Map.of("executed", 1L, "seconds", 0.5))));
        assertThat(List.of(Operation.class.getPermittedSubclasses())).isNotEmpty();
    }
}
