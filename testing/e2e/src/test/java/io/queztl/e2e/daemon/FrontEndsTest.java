package io.queztl.e2e.daemon;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assertions.assertLinesMatch;

import io.queztl.VmHost;
import io.queztl.api.Node;
import io.queztl.api.VmInfo;
import io.queztl.api.control.Operation;
import io.queztl.api.spec.VmSpec;
import io.queztl.e2e.support.SharedImage;
import io.queztl.e2e.support.WhenChanged;
import io.queztl.node.LocalNode;
import java.io.OutputStream;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/** The same steps through each front end leave the same state, which all front ends can see. */
@Timeout(1200)
@WhenChanged({"api", "api.spec", "cli.vm", "daemon", "docker.container", "node"})
class FrontEndsTest extends DaemonFixture {
    /** Its exit status shows that a stop has reached it. */
    private static final List<String> COMMAND =
            List.of(
                    "sh",
                    "-c",
                    "trap 'exit 3' TERM; touch /ready; while :; do sleep 1 & wait; done");

    private static final int GRACE_SECONDS = 300;

    private interface Action {
        void run(FrontEnd front) throws Exception;
    }

    /**
     * @param expected a pattern for each VM and snapshot, as {@link #state} writes them
     */
    private record Step(String name, Action action, List<String> expected) {
        Step(String name, Action action, String... expected) {
            this(name, action, List.of(expected));
        }
    }

    private static List<Step> steps(String image, Node node) {
        String running = "a running 192M shares=512 on-failure:2";
        String saved = "snapshot s of a";
        // A fork does not inherit the restart policy.
        String copy = "a-1 running 192M shares=512 no";
        String copyEnded = "a-1 ended(3) 192M shares=512 no";
        return List.of(
                new Step(
                        "create",
                        f -> f.create("a", image, COMMAND, 192),
                        "a (created|running) 192M shares=0 no"),
                new Step("start", f -> f.start("a"), "a running 192M shares=0 no"),
                new Step("update", f -> f.update("a", 512, 2), running),
                new Step(
                        "snapshot",
                        f -> {
                            awaitReady(node);
                            f.snapshot("a", "s");
                        },
                        running,
                        saved),
                new Step("fork", f -> f.fork("a"), running, copy, saved),
                new Step(
                        "stop the copy",
                        f -> f.stop("a-1", GRACE_SECONDS),
                        running,
                        copyEnded,
                        saved),
                new Step("remove the copy", f -> f.remove("a-1"), running, saved),
                new Step(
                        "stop",
                        f -> f.stop("a", GRACE_SECONDS),
                        "a ended(3) 192M shares=512 on-failure:2",
                        saved),
                new Step(
                        "update when stopped",
                        f -> f.updateMemory("a", 256),
                        "a ended(3) 256M shares=512 on-failure:2",
                        saved),
                new Step("remove", f -> f.remove("a"), saved));
    }

    @ParameterizedTest
    @ValueSource(strings = {"command line", "REST", "Docker", "library"})
    void lifeCycle_hasTheSameResults(String name) throws Exception {
        Node node = new LocalNode(home());
        String image = SharedImage.name();
        if (!SharedImage.isStored()) {
            own.done("pull", image);
        }
        FrontEnd.Docker docker = new FrontEnd.Docker(file("docker-engine"), node);
        FrontEnd front =
                switch (name) {
                    case "command line" -> new FrontEnd.CommandLine(own);
                    case "REST" -> new FrontEnd.Rest(daemon.api());
                    case "Docker" -> docker;
                    default -> new FrontEnd.Library(VmHost.of(home().environment()));
                };
        for (Step step : steps(image, node)) {
            step.action().run(front);
            assertLinesMatch(step.expected(), state(node), step.name());
            List<String> vms =
                    node.list(true).stream().map(vm -> vm.name() + " " + vm.active()).toList();
            assertThat(seenByDocker(docker)).as(step.name()).hasSameElementsAs(vms);
            assertThat(seenByRest(daemon.api())).as(step.name()).hasSameElementsAs(vms);
        }
    }

    private static void awaitReady(Node node) throws Exception {
        OutputStream none = OutputStream.nullOutputStream();
        List<String> wait = List.of("sh", "-c", "until [ -e /ready ]; do sleep 0.05; done");
        assertThat(node.exec("a", Operation.Exec.program(wait), null, none, none)).isZero();
    }

    private static List<String> state(Node node) throws Exception {
        List<String> lines = new ArrayList<>();
        for (VmInfo vm : node.list(true)) {
            var definition = Objects.requireNonNull(node.inspect(vm.key()).definition());
            VmSpec spec = definition.spec();
            String state =
                    vm.state().equals(VmInfo.ENDED) ? "ended(" + vm.status() + ")" : vm.state();
            lines.add(
                    "%s %s %dM shares=%d %s"
                            .formatted(
                                    vm.name(),
                                    state,
                                    spec.memoryBytes() >> 20,
                                    spec.limits().cpuShares(),
                                    definition.restart()));
        }
        lines.sort(null);
        node.snapshots()
                .list()
                .forEach(each -> lines.add("snapshot " + each.name() + " of " + each.vm()));
        return lines;
    }

    private static List<String> seenByDocker(FrontEnd.Docker docker) throws Exception {
        JsonNode all = JsonMapper.shared().readTree(docker.send("GET /containers/json?all=1", ""));
        return all.valueStream()
                .map(each ->
                        each.at("/Names/0").asString().substring(1)
                                + " "
                                + isRunning(each, "State"))
                .toList();
    }

    private static List<String> seenByRest(Api api) throws Exception {
        return api.done("GET", "/v1/vms?all=true")
                .valueStream()
                .map(each -> each.path("name").asString() + " " + isRunning(each, "state"))
                .toList();
    }

    private static boolean isRunning(JsonNode vm, String key) {
        return vm.path(key).asString().equals("running");
    }
}
