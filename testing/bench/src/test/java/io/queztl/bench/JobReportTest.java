package io.queztl.bench;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;

class JobReportTest {
    private final JobReport report = new JobReport();

    private void add(String job, String engine, String output, double... times) {
        for (double time : times) {
            report.add(new Job(job, ""), engine, time, output);
        }
    }

    @Test
    void mean_isOfTheMedians_withoutTheJobsOnTheRootDisk() {
        add("read", "queztl", "a", 9, 8, 1);
        add("read", "podman", "a", 1, 1, 7);
        add("read-root", "queztl", "a", 4);
        add("read-root", "podman", "a", 1);
        add("true", "queztl", "", 1);
        add("true", "podman", "", 0.5);

        assertThat(report.text())
                .containsPattern("read +8.00 +1.00 +8.00 +2.00\n")
                .contains("geometric mean 4.00 over 2 items");
        assertThat(report.problems()).isEmpty();
    }

    @Test
    void coldRun_isComparedWithPodmansIncludingTheLoad_andWithTheWarmOneWithoutIt() {
        Job job = new Job("true", "");
        add("true", "queztl", "", 2);
        add("true", "podman", "", 1);
        report.addCold(job, "queztl", 6, 9, "");
        report.addCold(job, "podman", 2, 8, "");

        assertThat(report.text()).containsPattern("true +6.00 +9.00 +2.00 +8.00 +1.50 +3.00\n");
        report.addCold(job, "queztl", 6, 9, "other");
        assertThat(report.problems()).hasSize(1);
    }

    @Test
    void wrongOutput_isAProblemOfQueztl_andLeavesOutAPeer() {
        add("java", "queztl", "wrong", 1);
        add("java", "podman", "right", 1);
        add("make", "queztl", "right", 2);
        add("make", "podman", "right", 1);
        add("make", "gvisor", "right", 1);
        add("make", "gvisor", "other", 1);

        assertThat(report.problems())
                .containsExactly("java under queztl: its output differs from podman's");
        assertThat(report.text())
                .contains("mean 2.00 over 1 items", "make under gvisor: its output differs between")
                .doesNotContain("/ gvisor");
    }

    @Test
    void phases_haveOneMeanOfTheStarts_andOneOfTheClients() {
        for (String job : List.of("suite", "suite-ready", "wrong")) {
            add(job, "queztl", job, 1);
            add(job, "podman", job.replace("wrong", "right"), 1);
            double start = job.equals("suite") ? 3 : 0.5;
            report.addPhases(
                    new Job(job, ""), "queztl", Map.of("start", start, "a", 2.0, "b", 8.0));
            report.addPhases(new Job(job, ""), "podman", Map.of("start", 1.0, "a", 1.0, "b", 1.0));
        }

        assertThat(report.text())
                .containsPattern("suite-ready start +0.50 +1.00 +0.50\n")
                .containsPattern("first answer / podman geometric mean 3.00 over 1 items")
                .containsPattern("clients / podman geometric mean 4.00 over 2 items")
                .doesNotContain("wrong start");
    }

    @Test
    void jobs_areTheFunctionsOfTheScript() throws IOException {
        String script = new String(GuestImage.resource("large", "jobs"), StandardCharsets.UTF_8);

        assertThat(Pattern.compile("(?m)^job_\\w+").matcher(script).results())
                .map(match -> match.group())
                .isEqualTo(Job.ALL.stream().map(job -> job.function("job")).toList());
    }
}
