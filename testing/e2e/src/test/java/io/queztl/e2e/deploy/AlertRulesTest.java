package io.queztl.e2e.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.e2e.support.Launcher;
import io.queztl.e2e.support.Tool;
import io.queztl.testkit.Prerequisites;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;

/** The rules in {@code deploy/prometheus}. */
class AlertRulesTest {
    private static final Path FOLDER = Launcher.ROOT.resolve("deploy/prometheus");

    @Test
    void rules_passTheirTests() throws Exception {
        Path promtool = Launcher.ROOT.resolve("target/prometheus/usr/bin/promtool");
        Prerequisites.require(Files.exists(promtool), "promtool is not installed");
        Tool.run(
                promtool.toString(),
                "test",
                "rules",
                FOLDER.resolve("alerts-test.yaml").toString());
    }

    @Test
    void rules_nameMetricsOfTheDaemon() throws Exception {
        String generated =
                Tool.run(
                        "grep",
                        "-o",
                        "^| `queztl_[a-z_]*`",
                        Launcher.ROOT.resolve("docs/reference/metrics.md").toString());
        assertThat(
                        Pattern.compile("queztl_\\w+")
                                .matcher(Files.readString(FOLDER.resolve("alerts.yaml")))
                                .results()
                                .map(name -> "| `" + name.group() + "`"))
                .isNotEmpty()
                .isSubsetOf(generated.lines().toList());
    }
}
