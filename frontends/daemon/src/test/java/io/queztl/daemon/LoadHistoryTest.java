package io.queztl.daemon;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.api.VmInfo;
import io.queztl.base.json.RecordJson;
import io.queztl.daemon.LoadHistory.Point;
import io.queztl.node.LoadSampler.Load;
import io.queztl.node.LoadSampler.Traffic;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class LoadHistoryTest {
    private final LoadHistory history = new LoadHistory();

    private static Load load(String name, double seconds, double cpuPercent) throws Exception {
        VmInfo vm = RecordJson.PLAIN.read(VmInfo.class, Map.of("name", name, "state", "running"));
        Traffic rates = seconds == 0 ? null : new Traffic(1, 2, 3, 4);
        return new Load(vm, seconds, cpuPercent, 100, null, rates);
    }

    @Test
    void newVm_countsForTheSumButHasNoPointYet() throws Exception {
        history.add(5000, 2000, List.of(load("a", 2, 0.1), load("b", 2, 0.2), load("c", 0, 0)));
        assertThat(history.latest()).containsOnlyKeys("a", "b");
        assertThat(history.since(LoadHistory.ALL, 0))
                .containsExactly(new Point(5000, 2000, 0.3, 300, 2, 4, 6, 8));
    }

    @Test
    void stoppedVm_isRetainedForAnHour() throws Exception {
        history.add(5000, 2000, List.of(load("a", 2, 50)));
        history.add(3_605_000, 2000, List.of());
        assertThat(history.latest()).isEmpty();
        assertThat(history.since("a", 5000)).hasSize(1);
        assertThat(history.since("a", 5001)).isEmpty();
        history.add(3_607_000, 2000, List.of());
        assertThat(history.since("a", 0)).isEmpty();
    }

    @Test
    void clockSetBack_leavesThePointsInOrder() throws Exception {
        for (long time : new long[] {2000, 9000, 4000}) {
            history.add(time, 2000, List.of(load("a", 2, 50)));
        }
        assertThat(history.since("a", 0)).extracting(Point::time).containsExactly(2000L, 4000L);
    }
}
