package io.queztl.e2e.deploy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.queztl.e2e.daemon.Laptop;
import io.queztl.e2e.support.Launcher;
import io.queztl.e2e.support.OwnFoldersFixture;
import io.queztl.e2e.support.Tool;
import io.queztl.limits.Ports;
import io.queztl.testkit.Prerequisites;
import java.net.ConnectException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/** Prometheus with the configuration of {@code production.md}, and a daemon with {@code --tls}. */
@Timeout(300)
class PrometheusTest extends OwnFoldersFixture {
    @Test
    void configurationOfThePage_scrapesOnlyWithTheNodesCertificate() throws Exception {
        Path prometheus = Launcher.ROOT.resolve("target/prometheus/usr/bin/prometheus");
        Prerequisites.require(Files.exists(prometheus), "Prometheus is not installed");
        String address = "127.0.0.1:" + Ports.reserve();
        Path log = folder.resolve("daemon.log");
        own.builder("daemon", "--listen", address, "--tls").redirectError(log.toFile()).start();
        await("the daemon's address").until(() -> Files.readString(log).contains("https://"));

        Laptop node = new Laptop(folder);
        String other =
                new Laptop(Files.createDirectory(folder.resolve("b"))).done("daemon --certificate");
        Path trusted = folder.resolve("nodes.pem");
        Files.write(trusted, List.of(other, node.done("daemon --certificate")));
        assertThat(trusted).content().doesNotContain("KEY");
        Files.write(folder.resolve("other.pem"), List.of(other));
        Files.write(
                folder.resolve("viewer.token"),
                List.of(node.done("token create prometheus --role viewer --expires never")));
        Files.copy(
                Launcher.ROOT.resolve("deploy/prometheus/alerts.yaml"),
                folder.resolve("alerts.yaml"));
        // OpenSSL, too, and by the address.
        Tool.run(
                "curl",
                "-sSf",
                "--noproxy",
                "*",
                "--cacert",
                trusted.toString(),
                "https://" + address + "/health");

        String page =
                Files.readString(Launcher.ROOT.resolve("docs/use/observability.md"))
                        .replaceFirst("(?s).*?```yaml\n(.*?)```.*", "$1")
                        .replaceFirst("targets: \\[.*?]", "targets: ['" + address + "']");
        String distrusting =
                page.substring(page.indexOf("  - job_name"))
                        .replace("job_name: queztl", "job_name: distrusting")
                        .replace("nodes.pem", "other.pem");
        Files.writeString(
                folder.resolve("prometheus.yml"),
                "global: {scrape_interval: 5s}\n" + page + distrusting);
        String web = "127.0.0.1:" + Ports.reserve();
        Process server =
                new ProcessBuilder(
                                prometheus.toString(),
                                "--config.file=" + folder.resolve("prometheus.yml"),
                                "--storage.tsdb.path=" + folder.resolve("metrics"),
                                "--web.listen-address=" + web)
                        .redirectErrorStream(true)
                        .redirectOutput(folder.resolve("prometheus.log").toFile())
                        .start();
        try (HttpClient http = HttpClient.newHttpClient()) {
            // On a busy host, the daemon's first answer can take longer than a scrape may.
            awaitTarget(http, server, web, "queztl", "up");
            assertThat(
                            awaitTarget(http, server, web, "distrusting", "down")
                                    .path("lastError")
                                    .asString())
                    .contains("x509");
        } finally {
            server.destroyForcibly().waitFor();
        }
    }

    private JsonNode awaitTarget(
            HttpClient http, Process server, String web, String job, String health)
            throws Exception {
        HttpRequest request =
                HttpRequest.newBuilder(URI.create("http://" + web + "/api/v1/targets")).build();
        return await("the target %s to be %s".formatted(job, health))
                .failFast("Prometheus has ended", () -> !server.isAlive())
                .ignoreException(ConnectException.class)
                .until(
                        () ->
                                target(
                                        http.send(request, HttpResponse.BodyHandlers.ofString()),
                                        job,
                                        health),
                        Optional::isPresent)
                .orElseThrow();
    }

    private static Optional<JsonNode> target(
            HttpResponse<String> response, String job, String health) {
        String body = response.statusCode() == 200 ? response.body() : "{}";
        for (JsonNode target : JsonMapper.shared().readTree(body).at("/data/activeTargets")) {
            if (target.path("scrapePool").asString().equals(job)) {
                if (target.path("health").asString().equals(health)) {
                    return Optional.of(target);
                }
                assertThat(target.path("lastError").asString()).matches("|.*deadline exceeded.*");
            }
        }
        return Optional.empty();
    }
}
