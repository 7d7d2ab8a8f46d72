package io.queztl.e2e.cli;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.api.Node;
import io.queztl.api.StopOptions;
import io.queztl.api.StreamRequest;
import io.queztl.api.VmDefinition;
import io.queztl.api.VmEvent;
import io.queztl.api.VmExit;
import io.queztl.api.VmInfo;
import io.queztl.api.VmRef;
import io.queztl.api.VmUpdate;
import io.queztl.api.control.Operation;
import io.queztl.api.control.VmStream;
import io.queztl.api.spec.Guest;
import io.queztl.api.spec.HealthCheckSpec;
import io.queztl.api.spec.Restart;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.process.InputSource;
import io.queztl.e2e.support.TinyKernel;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * The behaviour that every {@link Node} has. It uses only the API's types; a subclass supplies two
 * independent nodes and cleans up after them.
 */
@Timeout(1200)
public abstract class NodeContract {
    private static final long MIB = 1 << 20;
    private static final Guest.Linux LINUX = new Guest.Linux(null, false, false, false);
    private static final Consumer<String> QUIET = line -> {};

    @TempDir public Path folder = Path.of("");

    /** Returns the node under test, which has no VMs when a test begins. */
    public abstract Node node();

    /** Returns a second node in the same JVM, which shares no VMs with the first. */
    public abstract Node otherNode();

    final VmDefinition tiny(TinyKernel kernel, @Nullable String name) throws IOException {
        Guest guest = new Guest.Kernel(kernel.write(folder), null, null, LINUX);
        return VmDefinition.of(VmSpec.builder(guest).name(name).memoryBytes(32 * MIB).build());
    }

    private static void assertFails(ErrorCode code, String text, ThrowingCallable call) {
        assertThatThrownBy(call)
                .hasMessageContaining(text)
                .isInstanceOfSatisfying(
                        CommandException.class, e -> assertThat(e.code()).isEqualTo(code));
    }

    private static List<VmEvent> events(Node node) throws Exception {
        List<VmEvent> events = new ArrayList<>();
        node.watch(Instant.EPOCH, events::add, () -> false);
        return events;
    }

    @Test
    void createdVm_hasItsDefinitionAndDoesNotRun() throws Exception {
        VmDefinition definition =
                VmDefinition.of(VmSpec.builder(new Guest.Stock("true", LINUX)).agent().build())
                        .withRestart(Restart.parse("on-failure:2"))
                        .withHealth(healthCheck("true"))
                        .withLabels(Map.of("team", "a"))
                        .withFolder(folder);

        VmInfo vm = node().create(definition.named("a"));

        assertThat(vm.name()).isEqualTo("a");
        assertThat(vm.state()).isEqualTo(VmInfo.CREATED);
        assertThat(node().inspect("a").definition()).isEqualTo(definition);
        assertThat(node().resolve(vm.key().substring(0, 12))).isEqualTo(new VmRef(vm.id(), "a"));
        assertThat(node().list(false)).isEmpty();
        assertThat(node().list(true)).containsExactly(vm);
        assertThat(node().await("a")).isEqualTo(VmExit.UNKNOWN);
        assertThat(node().stop("a", StopOptions.FORCE)).isFalse();
        assertFails(
                ErrorCode.NOT_FOUND, "not running", () -> node().call("a", new Operation.Pause()));
    }

    @Test
    void create_choosesFreeNamesAndRefusesWhatItCannotApply() throws Exception {
        VmDefinition unnamed = tiny(TinyKernel.HALT, null);
        String first = node().create(unnamed).name();
        String second = node().create(unnamed).name();

        assertThat(second).isNotEqualTo(first);
        assertFails(ErrorCode.CONFLICT, first, () -> node().create(unnamed.named(first)));
        assertFails(ErrorCode.INVALID_ARGUMENT, "../x", () -> node().create(unnamed.named("../x")));
        assertFails(
                ErrorCode.INVALID_ARGUMENT,
                "auto-removed",
                () -> node().create(unnamed.withAutoRemove(true)));
        assertFails(
                ErrorCode.INVALID_ARGUMENT,
                "agent",
                () -> node().create(unnamed.withHealth(healthCheck("true"))));
        assertThat(node().list(true)).extracting(VmInfo::name).containsExactly(second, first);
    }

    @Test
    void unknownVm_isNotFoundByAnyMethod() {
        assertThat(node().find("none")).isNull();
        List<ThrowingCallable> calls =
                List.of(
                        () -> node().get("none"),
                        () -> node().resolve("none"),
                        () -> node().inspect("none"),
                        () -> node().start("none", QUIET),
                        () -> node().stop("none", StopOptions.FORCE),
                        () -> node().update("none", VmUpdate.NONE),
                        () -> node().remove("none", false),
                        () -> node().remove("none", true),
                        () -> node().await("none"),
                        () -> node().call("none", new Operation.Info()),
                        () -> node().open("none", new StreamRequest.Logs(null, false)).close());
        calls.forEach(call -> assertFails(ErrorCode.NOT_FOUND, "'none'", call));
    }

    @Test
    void updateOfAStoppedVm_changesAllThatIsGivenOrNothing() throws Exception {
        node().create(tiny(TinyKernel.HALT, "a"));
        node().create(tiny(TinyKernel.HALT, "taken"));
        VmDefinition before = node().inspect("a").definition();
        VmUpdate change =
                VmUpdate.NONE
                        .withSize(2L, 64 * MIB)
                        .withLimits("cpu=0.5")
                        .withRestart(Restart.parse("always"));

        assertFails(
                ErrorCode.CONFLICT, "taken", () -> node().update("a", change.withName("taken")));
        assertFails(
                ErrorCode.INVALID_ARGUMENT,
                "vCPUs",
                () -> node().update("a", change.withSize(0L, null)));
        assertFails(
                ErrorCode.INVALID_ARGUMENT,
                "memory",
                () -> node().update("a", change.withSize(null, 1L)));
        assertFails(
                ErrorCode.INVALID_ARGUMENT,
                "speed",
                () -> node().update("a", change.withLimits("speed=1")));
        assertFails(
                ErrorCode.INVALID_ARGUMENT,
                "does not fit",
                () -> node().update("a", change.withSize(null, MIB << 30)));
        assertFails(
                ErrorCode.INVALID_ARGUMENT,
                "cannot be less",
                () -> node().update("a", change.withMaximum(1L, null)));
        assertThat(node().inspect("a").definition()).isEqualTo(before);

        node().update("a", VmUpdate.NONE.withMaximum(3L, 48 * MIB));
        VmInfo after = node().update("a", change.withName("b"));

        assertThat(after.name()).isEqualTo("b");
        assertThat(after.restart()).isEqualTo("always");
        assertThat(node().find("a")).isNull();
        VmSpec spec = node().inspect("b").definition().spec();
        assertThat(spec.cpus()).isEqualTo(2);
        assertThat(spec.memoryBytes()).isEqualTo(64 * MIB);
        assertThat(spec.maximum()).isEqualTo(new VmSpec.Maximum(3, 64 * MIB));
        assertThat(spec.limits().cpuPercent()).isEqualTo(50);
    }

    @Test
    void twoNodes_runVmsOfTheSameNameIndependently() throws Exception {
        String id = node().create(tiny(TinyKernel.PRINT_AND_HALT, "a")).key();
        node().update("a", VmUpdate.NONE.withSize(null, 48 * MIB));
        assertThat(otherNode().list(true)).isEmpty();
        node().start("a", QUIET);
        assertThat(otherNode().run(tiny(TinyKernel.TRIPLE_FAULT, "a"), QUIET)).isEqualTo("a");

        assertThat(otherNode().await("a")).isEqualTo(new VmExit(5, "crashed", false));
        assertThat(otherNode().get("a").state()).isEqualTo(VmInfo.ENDED);
        VmInfo running = node().get("a");
        assertThat(running.state()).isEqualTo("running");
        assertThat(running.memoryBytes()).isEqualTo(48 * MIB);
        node().start("a", QUIET);
        assertThat(node().get("a").pid()).isEqualTo(running.pid());
        assertFails(ErrorCode.CONFLICT, "is running", () -> node().remove("a", false));
        assertFails(
                ErrorCode.CONFLICT,
                "--max-memory",
                () -> node().update("a", VmUpdate.NONE.withSize(null, 96 * MIB)));
        assertFails(
                ErrorCode.CONFLICT,
                "stop it first",
                () -> node().update("a", VmUpdate.NONE.withMaximum(2L, null)));

        assertThat(node().update("a", VmUpdate.NONE.withName("b").withLimits("cpu=0.5")).name())
                .isEqualTo("b");
        assertThat(node().call("b", new Operation.Limit(null)).cpuPercent()).isEqualTo(50);
        assertThat(node().inspect(id).definition().spec().limits().cpuPercent()).isEqualTo(50);
        try (VmStream log = node().open(id, new StreamRequest.Logs(null, true))) {
            ByteArrayOutputStream out = new ByteArrayOutputStream();
            assertThat(
                            log.copyTo(
                                    out,
                                    out,
                                    () -> !out.toString(StandardCharsets.UTF_8).contains("Hi\n")))
                    .isFalse();
        }

        // This guest ignores its power button.
        StopOptions graceful = StopOptions.graceful(StopOptions.Request.POWER_BUTTON, 1);
        assertFails(ErrorCode.CONFLICT, "has not ended", () -> node().stop("b", graceful));
        node().call("b", new Operation.Pause());
        assertFails(ErrorCode.CONFLICT, "has not ended", () -> node().stop("b", graceful));
        assertThat(node().get("b").state()).as("a stop resumes it").isEqualTo("running");
        assertThat(node().stop("b", StopOptions.within(1))).isTrue();
        assertThat(node().await("b")).isEqualTo(new VmExit(0, "stopped", false));
        node().remove("b", false);

        assertThat(node().list(true)).isEmpty();
        assertThat(events(node()))
                .allMatch(event -> event.id().equals(id))
                .extracting(VmEvent::event)
                .containsExactly("create", "start", "rename", "end", "remove");
        assertThat(otherNode().list(true)).extracting(VmInfo::status).containsExactly(5);
    }

    @Test
    void autoRemovedVm_existsOnlyWhileItRuns() throws Exception {
        String name = node().run(tiny(TinyKernel.PRINT_AND_HALT, null).withAutoRemove(true), QUIET);

        assertThat(node().resolve(name)).isEqualTo(new VmRef(null, name));
        assertThat(otherNode().find(name)).isNull();
        assertFails(ErrorCode.CONFLICT, name, () -> node().create(tiny(TinyKernel.HALT, name)));
        assertFails(ErrorCode.NOT_FOUND, "not persistent", () -> node().start(name, QUIET));
        node().remove(name, true);
        assertThat(node().list(true)).isEmpty();
    }

    @Test
    void runThatCannotStart_reportsWhyAndLeavesNoVm() throws Exception {
        Path empty = Files.createFile(folder.resolve("empty"));
        VmSpec spec = VmSpec.builder(new Guest.Kernel(empty, null, null, LINUX)).build();

        assertFails(ErrorCode.BAD_KERNEL, "empty", () -> node().run(VmDefinition.of(spec), QUIET));
        assertThat(node().list(true)).isEmpty();
    }

    @Test
    void linuxGuest_runsProgramsAndItsHealthCheckAndStopsGracefully() throws Exception {
        String script =
                "trap 'echo bye; exit 7' TERM; echo hello; touch /tmp/up; while :; do sleep 1; done";
        VmSpec spec = VmSpec.builder(new Guest.Stock(script, LINUX)).agent().build();
        String vm =
                node().run(VmDefinition.of(spec).withHealth(healthCheck("test -e /tmp/up")), QUIET);

        ByteArrayOutputStream out = new ByteArrayOutputStream();
        ByteArrayOutputStream err = new ByteArrayOutputStream();
        InputSource in =
                InputSource.of(new ByteArrayInputStream("in\n".getBytes(StandardCharsets.UTF_8)));
        assertThat(
                        node().exec(
                                        vm,
                                        Operation.Exec.script("cat; echo err >&2; exit 3"),
                                        in,
                                        out,
                                        err))
                .isEqualTo(3);
        assertThat(out).hasToString("in\n");
        assertThat(err).hasToString("err\n");

        List<String> seen = new ArrayList<>();
        node().watch(
                        Instant.EPOCH,
                        event -> seen.add(event.event()),
                        () -> !seen.contains("healthy"));
        assertThat(node().get(vm).health()).isEqualTo("healthy");

        assertThat(node().stop(vm, StopOptions.within(600))).isTrue();
        assertThat(node().await(vm).status()).isEqualTo(7);
        out.reset();
        try (VmStream log = node().open(vm, new StreamRequest.Logs(null, true))) {
            assertThat(log.copyTo(out, err, () -> false)).isTrue();
        }
        assertThat(out.toString(StandardCharsets.UTF_8)).containsSubsequence("hello", "bye");
    }

    private static HealthCheckSpec healthCheck(String line) {
        long interval = TimeUnit.MILLISECONDS.toNanos(200);
        return new HealthCheckSpec(List.of("CMD-SHELL", line), List.of(), "", interval, 0, 0, 0, 0);
    }
}
