package io.queztl.bench;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.base.json.Json;
import io.queztl.bench.Measurements.Cost;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

final class LargeReportTest {
    private static final List<LargeItem> ITEMS =
            List.of(
                    new LargeItem("gcc", 1, ""),
                    new LargeItem("make", 2, ""),
                    new LargeItem("tlb-2000", 1, ""));

    private final Map<Platform, Measurements> results =
            new EnumMap<>(
                    Map.of(
                            Platform.HOST,
                            run("aa", 1, 2, 0.1),
                            Platform.TCG,
                            run("aa", 8, 64, 1),
                            Platform.QUEZTL,
                            run("aa", 4, 8, 5)));

    /** Runs as many items as there are times. */
    private static Measurements run(String sum, double... seconds) {
        Measurements m = new Measurements();
        for (int i = 0; i < seconds.length; i++) {
            m.add(ITEMS.get(i).name(), new Cost(seconds[i], 1.5 * seconds[i]));
            m.line("BENCH sum " + ITEMS.get(i).name() + " " + sum, new Cost(0, 0), null);
        }
        return m;
    }

    private LargeReport report(int repeats) {
        return new LargeReport(ITEMS, results, repeats, List.of("gvisor is left out"));
    }

    @Test
    void text_rightResults_hasRatiosAndMeansOfRealPrograms() {
        assertThat(report(1).problems()).isEmpty();
        assertThat(report(1).text())
                .containsPattern(
                        "make +2.00 +64.00 +- +8.00 +12.00 +8.00 +4.00 +- +32.00 +8.00-8.00")
                .containsPattern("tlb-2000 +0.10 +1.00 +- +5.00 +7.50 +0.20")
                .contains(
                        "tcg/queztl   geometric mean 4.00 over 2 items, from 2.00 (gcc) to 8.00 (make)")
                .contains("remark: gvisor is left out");
        assertThat(Json.write(report(1).figures()))
                .contains("\"tcg\":{\"wall\":[64.0],\"cpu\":[96.0]}")
                .contains("\"queztl/host\":4.0");
    }

    @Test
    void problems_wrongResult_namesItemAndGivesNoTime() {
        results.put(Platform.QUEZTL, run("bb", 4, 8));
        assertThat(report(1).problems())
                .containsExactly(
                        "gcc on queztl: result [bb] differs from the host's [aa]",
                        "make on queztl: result [bb] differs from the host's [aa]",
                        "tlb-2000 on queztl: did not end");
        assertThat(report(1).text()).doesNotContain("tcg/queztl   geometric");
    }

    @Test
    void problems_missingRepeat_isOne() {
        assertThat(report(2).problems()).contains("gcc on queztl: did not end");
    }

    @Test
    void text_peerFails_remarksAndLeavesTheItemOutOfItsMean() {
        Measurements gvisor = run("aa", 3, 1, 1);
        gvisor.line("BENCH fail make status 2: no such call", new Cost(0, 0), null);
        results.put(Platform.GVISOR, gvisor);
        assertThat(report(1).problems()).isEmpty();
        assertThat(report(1).text())
                .contains("remark: make on gvisor: failed with status 2: no such call")
                .contains("gvisor/host  geometric mean 3.00 over 1 items");
    }
}
