package io.queztl.e2e.daemon;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.queztl.e2e.support.Journey;
import io.queztl.e2e.support.OwnFolders;
import io.queztl.e2e.support.TinyKernel;
import io.queztl.testkit.LongTest;
import java.net.Socket;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import tools.jackson.databind.JsonNode;

/** The daemon, and VMs that it starts and that know nothing of it. */
@Timeout(900)
class DaemonTest extends DaemonFixture {
    /** Status; method; path; body; what the sentence has. */
    private static final String WRONG =
            """
            404 | GET    | /v1/nothing          |                         | openapi.json
            405 | PUT    | /v1/vms              |                         | GET and POST
            404 | GET    | /v1/vms/none         |                         | 'none'
            400 | GET    | /v1/vms/..%2f..%2fx  |                         | separator
            404 | POST   | /v1/vms/none/start   |                         | 'none'
            404 | GET    | /v1/tasks/777777     |                         | '777777'
            404 | DELETE | /v1/images/a/b:1     |                         | a/b
            400 | POST   | /v1/vms              | {"cpus":                | JSON
            400 | POST   | /v1/vms              | []                      | object
            400 | POST   | /v1/vms              | {"cpu":1}               | 'cpu'
            400 | POST   | /v1/vms              | {"cpus":"1"}            | whole number
            400 | POST   | /v1/vms?wait=600     | {"cpus":9999}           | CPUs
            400 | POST   | /v1/vms              | {"memory":"lots"}       | lots
            400 | POST   | /v1/vms              | {"ports":["x"]}         | 'ports':
            400 | POST   | /v1/vms              | {"name":"../x"}         | ../x
            400 | POST   | /v1/vms              | {"restart":"maybe"}     | unless-stopped
            400 | POST   | /v1/vms              | {"spec":{"version":1,"x":1}} | 'x'
            400 | GET    | /v1/vms?all=maybe    |                         | maybe
            400 | POST   | /v1/images           | {}                      | 'image'
            """;

    private Api api;

    @BeforeEach
    void connect() throws Exception {
        api = daemon.api();
    }

    /** A VM of a few bytes, for the API. */
    private String vm(String name, TinyKernel kernel, String more) throws Exception {
        String spec =
                own.done("run", "--print-spec", "--memory=16M", "--kernel=" + kernel.write(folder));
        return "{\"name\":\"%s\",%s\"spec\":%s}".formatted(name, more, spec.strip());
    }

    @Test
    @Journey("the REST API")
    @OwnDaemon
    void vm_livesAsLongAsItIsWanted() throws Exception {
        JsonNode made = api.done("POST", "/v1/vms?wait=600", vm("a", TinyKernel.HALT, ""));
        assertThat(made.path("state").asString()).isEqualTo("done");
        String id = made.path("result").path("id").asString();
        assertThat(api.done("GET", "/v1/vms").path(0).path("name").asString()).isEqualTo("a");
        assertThat(own.done("ps", "-q")).isEqualTo("a\n");
        api.done("POST", "/v1/vms/a/pause");
        assertThat(api.done("GET", "/v1/vms/" + id).path("state").asString()).isEqualTo("paused");
        api.done("POST", "/v1/vms/" + id.substring(0, 12) + "/resume");
        assertThat(api.done("GET", "/v1/vms/a/usage").path("residentBytes").asLong()).isPositive();
        assertThat(api.done("GET", "/v1/host").path("diskBytes").asLong()).isPositive();
        assertThat(api.done("GET", "/v1/host/space").path(0).path("count").asInt()).isOne();
        assertThat(api.done("GET", "/v1/vms/a/history").path("points").isArray()).isTrue();
        assertThat(api.refused(426, "GET", "/v1/vms/a/shell", null)).contains("WebSocket");
        assertThat(api.done("GET", "/v1/vms/a/stats").path("jvm").isObject()).isTrue();
        assertThat(api.refused(409, "DELETE", "/v1/vms/a", null)).contains("running");
        api.done("PATCH", "/v1/vms/a", "{\"name\":\"b\"}");
        assertThat(own.done("ps", "-q")).isEqualTo("b\n");
        api.done("PATCH", "/v1/vms/b", "{\"name\":\"a\"}");
        api.done("PATCH", "/v1/vms/a", "{\"limits\":\"disk=5M\",\"cpus\":1}");
        assertThat(own.done("update", "a")).contains("disk  5242880 bytes/s\n");

        // A daemon that is killed takes nothing with it, and the next one knows all.
        daemon.kill();
        assertThat(own.done("ps", "-q")).isEqualTo("a\n");
        api = RunningDaemon.start(own).api();
        assertThat(api.done("GET", "/v1/vms/a").path("state").asString()).isEqualTo("running");

        api.done("POST", "/v1/vms/a/stop?timeout=0&wait=600");
        assertThat(api.done("GET", "/v1/vms").isEmpty()).isTrue();
        api.done("PATCH", "/v1/vms/a", "{\"name\":\"b\"}");
        assertThat(api.done("GET", "/v1/vms?all=true").path(0).path("name").asString())
                .isEqualTo("b");
        api.done("POST", "/v1/vms/b/start?wait=600");
        api.done("DELETE", "/v1/vms/b?force=true");
        assertThat(api.done("GET", "/v1/vms?all=true").isEmpty()).isTrue();
    }

    @Test
    @LongTest
    void vm_findsItsFilesFromAnywhere() throws Exception {
        Path kernel = TinyKernel.HALT.write(folder);
        Path place = Files.createDirectory(folder.resolve("place"));
        Files.move(kernel, place.resolve("k"));
        Process run =
                own.builder("run", "-d", "--name=a", "--memory=16M", "--kernel=k")
                        .directory(place.toFile())
                        .redirectErrorStream(true)
                        .redirectOutput(folder.resolve("said").toFile())
                        .start();
        assertThat(run.waitFor()).as(Files.readString(folder.resolve("said"))).isZero();
        own.done("stop", "--force", "a");
        own.done("start", "a");
        api.done("POST", "/v1/vms/a/restart?timeout=0&wait=600");
        assertThat(own.done("ps", "-q")).isEqualTo("a\n");
        own.done("stop", "--force", "a");
        Files.delete(place.resolve("k"));
        Files.delete(place);
        own.refused(3, "kernel k does not exist", "start", "a");
    }

    @Test
    void outputOfAQuietVm_isLetGoWithItsReader() throws Exception {
        api.done("POST", "/v1/vms?wait=600", vm("a", TinyKernel.HALT, ""));
        try (Socket reader = api.connect("/v1/vms/a/logs?follow=true")) {
            assertThat(reader.getInputStream().readNBytes(15))
                    .asString()
                    .isEqualTo("HTTP/1.1 200 OK");
            reader.shutdownOutput();
            // It ends with the connection, which this VM never does.
            assertThat(reader.getInputStream().readAllBytes()).isNotEmpty();
        }
    }

    /** A stream that pinned its virtual thread would take one of the few carriers for good. */
    @Test
    void moreEventStreamsThanCpus_leaveTheDaemonResponsive() throws Exception {
        List<Socket> streams = new ArrayList<>();
        try {
            for (int i = 0; i < Runtime.getRuntime().availableProcessors() + 2; i++) {
                streams.add(api.connect("/v1/events"));
                streams.getLast().setSoTimeout(120_000);
                assertThat(streams.getLast().getInputStream().read()).isEqualTo('H');
            }
            assertThat(api.done("GET", "/v1/vms")).isEmpty();
        } finally {
            for (Socket stream : streams) {
                stream.close();
            }
        }
    }

    @Test
    void sameRequest_makesOneVm() throws Exception {
        String body = vm("a", TinyKernel.HALT, "\"start\":false,");
        Map<String, String> key = Map.of("Idempotency-Key", "k1");
        HttpResponse<String> first = api.ask("POST", "/v1/vms", body, key);
        assertThat(first.statusCode()).isEqualTo(201);
        HttpResponse<String> second = api.ask("POST", "/v1/vms", body, key);
        assertThat(second.body()).isEqualTo(first.body());
        assertThat(api.refused(409, "POST", "/v1/vms", body)).contains("'a' already");
        assertThat(api.done("GET", "/v1/vms?all=true").size()).isEqualTo(1);
    }

    @Test
    void vmThatIsToRunAlways_isStartedAgain() throws Exception {
        String body = vm("phoenix", TinyKernel.POWER_OFF, "\"restart\":\"always\",");
        api.done("POST", "/v1/vms?wait=600", body);
        await("three starts")
                .until(() ->
                        new Laptop(own.folder())
                                        .done("events --no-follow")
                                        .split(" start +phoenix", -1)
                                        .length
                                > 3);
        api.done("PATCH", "/v1/vms/phoenix", "{\"restart\":\"no\"}");
        assertThat(own.done("events", "--no-follow")).contains("end     phoenix  status 0");
    }

    /** As when its user has logged out. */
    @Test
    @LongTest
    void daemonWhoseSocketIsGone_ends() throws Exception {
        RunningDaemon other = RunningDaemon.start(new OwnFolders(folder).builder("daemon"), folder);
        Files.delete(folder.resolve("queztl/queztld"));
        assertThat(other.process().waitFor()).isZero();
        assertThat(other.log().lines()).first().asString().contains(folder + "/queztl/queztld");
    }

    @Test
    void wrongRequest_isAnsweredWithASentence() throws Exception {
        for (String line : WRONG.lines().toList()) {
            String[] row = line.split("\\s*\\|\\s*");
            assertThat(
                            api.refused(
                                    Integer.parseInt(row[0].strip()),
                                    row[1],
                                    row[2],
                                    row[3].isEmpty() ? null : row[3]))
                    .as(line)
                    .contains(row[4]);
        }
        assertThat(api.done("GET", "/v1/vms?all=true").isEmpty()).isTrue();
    }

    @Test
    void nobodyElse_hasAnAnswer() throws Exception {
        for (String token : new String[] {"", "Bearer", "Bearer x", "Basic eDp4"}) {
            HttpResponse<String> answer =
                    api.ask("GET", "/v1/vms", null, Map.of("Authorization", token));
            assertThat(answer.statusCode()).as(token).isEqualTo(401);
        }
        // What a form of another page could send.
        HttpResponse<String> form =
                api.ask("POST", "/v1/vms", "{}", Map.of("Content-Type", "text/plain"));
        assertThat(form.statusCode()).isEqualTo(415);
        assertThat(Files.getPosixFilePermissions(file("queztld"))).hasSize(2);
        own.refused(2, "--tls-cert", "daemon", "--listen", "0.0.0.0:0");
        own.refused(12, "running already", "daemon");
    }
}
