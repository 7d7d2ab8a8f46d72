package io.queztl.e2e.docker;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.e2e.support.Tool;
import io.queztl.e2e.support.WhenChanged;
import io.queztl.testkit.LongTest;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** The projects in {@code testing/e2e/compose}, unmodified, with current Compose and buildx. */
@Timeout(1200)
class ComposeProjectsTest extends ComposeFixture {
    private void awaitPage(String service, int port, String text) throws Exception {
        eventually(() -> assertThat(page(service, port)).contains(text));
    }

    private void awaitLog(String text) throws Exception {
        eventually(() -> assertThat(compose("logs")).contains(text));
    }

    /** Waits until each container of a service has answered with its host name. */
    private void awaitReplicas(String proxy, String service, int count) throws Exception {
        List<String> names =
                compose("ps -q", service).lines().map(id -> id.substring(0, 12)).toList();
        assertThat(names).hasSize(count);
        Set<String> answers = new HashSet<>();
        eventually(() -> {
            answers.add(page(proxy, 80));
            assertThat(answers.toString()).contains(names);
        });
    }

    @Test
    @LongTest
    void heredocs_becomeASite_whichASecondUpLeavesRunning() throws Exception {
        up("heredocs");
        awaitPage("web", 80, "<h1>Prime numbers</h1>\n2 3 5 7 11");
        awaitLog("GET / HTTP/1.1");
        String container = compose("ps -q");
        compose("up -d --build");
        assertThat(compose("ps -q")).isEqualTo(container);
    }

    @Test
    @LongTest
    void cacheMount_keepsObjectsForTheNextBuild() throws Exception {
        Tool.run(docker("builder", "prune", "-f")); // the steps and objects of an earlier run
        up("cache-mounts");
        awaitLog("Hello, user 10001");
        edit("src/greeting.c", "Hello", "Welcome");
        assertThat(compose("--progress plain up --build --exit-code-from greeter"))
                .contains("/src/greeting.c", "Welcome, user 10001")
                .doesNotContain("/src/greeter.c");
    }

    @Test
    @LongTest
    void sharedNetwork_hasBothServersOnLocalhost() throws Exception {
        up("shared-network");
        awaitPage("db", 8000, "compose.yaml");
        eventually(() -> assertThat(compose("exec -T app redis-cli set a kept")).contains("OK"));
        compose("stop");
        compose("start");
        eventually(() -> assertThat(compose("exec -T app redis-cli get a")).contains("kept"));
    }

    @Test
    @LongTest
    void socketProxy_findsANewReplica() throws Exception {
        up("socket-proxy");
        awaitReplicas("proxy", "whoami", 1);
        compose("scale whoami=2");
        awaitReplicas("proxy", "whoami", 2);
    }

    @Test
    @LongTest
    void database_keepsItsAnonymousVolumeInANewContainer() throws Exception {
        up("database");
        compose("run --rm psql -c", "INSERT INTO notes VALUES ('buy milk')");
        String container = compose("ps -q");
        compose("up -d --force-recreate");
        assertThat(compose("ps -q")).isNotEqualTo(container);
        assertThat(compose("run --rm psql -c", "TABLE notes")).contains("buy milk");

        // Compose has mounted the volume by its name, so it outlasts the container, as in Docker.
        compose("down --volumes");
        assertThat(Tool.run(docker("volume", "ls", "-q"))).hasLineCount(1);
        Tool.run(docker("volume", "prune", "-f"));
    }

    @Test
    @LongTest
    void liveReload_followsAnEditOnTheHost() throws Exception {
        up("live-reload");
        awaitPage("web", 5000, "Hello from the image");
        awaitLog("watchdog (inotify)");
        // The server answers before it watches all folders, so the file is saved until it reloads.
        eventually(() -> {
            edit("app.py", "Hello", "Welcome");
            assertThat(compose("logs")).contains("Detected change in '/app/app.py'");
        });
        awaitPage("web", 5000, "Welcome from the image");
    }

    @Test
    @LongTest
    void watch_syncsAndRebuilds() throws Exception {
        up("watch");
        awaitPage("web", 80, "Draft");
        Path log = project.resolveSibling("watch.log");
        Process watch =
                docker("compose", "watch", "--no-up")
                        .redirectErrorStream(true)
                        .redirectOutput(log.toFile())
                        .start();
        try {
            eventually(() -> assertThat(log).content().contains("Watch enabled"));
            edit("pages/index.html", "Draft", "Final");
            awaitPage("web", 80, "Final");
            edit("site.conf", "root /srv", "return 200 rebuilt");
            awaitPage("web", 80, "rebuilt");
        } finally {
            watch.descendants().forEach(ProcessHandle::destroy);
            watch.waitFor();
        }
    }

    @Test
    @WhenChanged({
        "docker.build",
        "docker.buildx",
        "docker.container",
        "docker.network",
        "store.network"
    })
    void shop_servesFromBothReplicas() throws Exception {
        up("shop", "--wait");
        awaitPage("web", 80, " at 172.28.0.10");
        awaitReplicas("web", "api", 2);
        assertThat(compose("top cache")).contains("redis-server");
        assertThat(compose("images")).contains("shop-api");
        assertThat(compose("stats --no-stream")).contains("shop-api-2");
    }

    @Test
    @LongTest
    void hardenedService_hasItsRestrictions() throws Exception {
        up("hardened", "--wait");
        String script =
                """
                touch /var/tmp/file; id -G; ls /tmp; cat /etc/hosts /etc/resolv.conf
                cd /proc/$(pidof redis-server) && cat status limits | tr -s '\t ' ' '
                """;
        assertThat(compose("exec -T store sh -c", script))
                .contains(
                        "Read-only file system",
                        "1000 3000",
                        "started",
                        "printer",
                        "search home.test")
                .contains(
                        "CapBnd: 0000000000000000", "NoNewPrivs: 1", "Max open files 20000 40000");
    }

    @Test
    @LongTest
    void jobs_runInOrderOnOneVolume() throws Exception {
        up("jobs");
        awaitLog("100 numbers");
        assertThat(Tool.run(docker("inspect", "-f", "{{.RestartCount}}", "jobs-worker-1")))
                .isEqualTo("1\n");
        compose("run --rm --no-deps backup");
        assertThat(Tool.run("tar", "-tf", project + "/backups/work.tar")).contains("./report");
        compose("cp worker:/work/report .");
        assertThat(project.resolve("report")).hasContent("100 numbers");
    }
}
