package io.queztl.dsm.protocol;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.machine.cpu.Topology;
import io.queztl.testkit.random.Seeds;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.SplittableRandom;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Model checking of the protocol's own transitions; a failure has the steps that lead to it. */
class ProtocolModelTest {
    private static final Model.Fault NONE = message -> message;
    private static final int UNBOUNDED = -1;

    /** A state, and how it was first reached. */
    private record Reached(ByteBuffer state, @Nullable Reached from, Model.@Nullable Step step) {}

    /** Visits every reachable state, breadth first, and returns their number. */
    private static int explore(Model model) {
        Reached start = new Reached(ByteBuffer.wrap(model.save()), null, null);
        Set<ByteBuffer> seen = new HashSet<>(Set.of(start.state));
        ArrayDeque<Reached> open = new ArrayDeque<>(List.of(start));
        while (!open.isEmpty()) {
            Reached at = open.remove();
            model.load(at.state.array());
            for (Model.Step step : model.steps()) {
                model.load(at.state.array());
                try {
                    model.take(step);
                } catch (IllegalStateException e) {
                    throw new AssertionError(
                            e.getMessage()
                                    + " after:\n"
                                    + trace(model, new Reached(at.state, at, step)),
                            e);
                }
                ByteBuffer state = ByteBuffer.wrap(model.save());
                if (seen.add(state)) {
                    open.add(new Reached(state, at, step));
                }
            }
        }
        return seen.size();
    }

    private static String trace(Model model, Reached end) {
        ArrayDeque<String> lines = new ArrayDeque<>();
        for (Reached at = end; at.from != null && at.step != null; at = at.from) {
            model.load(at.from.state.array());
            lines.addFirst(model.describe(at.step));
        }
        return String.join("\n", lines);
    }

    @Test
    void threeNodesAndOnePage_areCoherentInEveryState() {
        int states = explore(new Model(3, new int[] {0}, UNBOUNDED, NONE));
        System.out.printf("3 nodes, 1 page: %,d states%n", states);
        assertThat(states).isGreaterThan(10_000);
    }

    /** Without a bound on the requests, the states would be about the square of one page's. */
    @ParameterizedTest
    @ValueSource(ints = {0, 1})
    void threeNodesAndTwoPages_areCoherentInEveryState(int secondHome) {
        int requests = Seeds.all() ? 5 : 3;
        int states = explore(new Model(3, new int[] {0, secondHome}, requests, NONE));
        System.out.printf("3 nodes, 2 pages, %d requests: %,d states%n", requests, states);
        assertThat(states).isGreaterThan(1000);
    }

    @Test
    void randomWalksOfManyNodes_stayCoherent() {
        SplittableRandom random = new SplittableRandom(Seeds.seed("ProtocolModelTest"));
        for (int walk = 0; walk < (Seeds.all() ? 5000 : 30); walk++) {
            int nodes = walk % 10 == 0 ? Topology.MAX_NODES : random.nextInt(4, 11);
            Model model = new Model(nodes, random.ints(3, 0, nodes).toArray(), UNBOUNDED, NONE);
            List<String> trace = new ArrayList<>();
            for (int i = 0; i < 2000; i++) {
                List<Model.Step> steps = model.steps();
                Model.Step step = steps.get(random.nextInt(steps.size()));
                trace.add(model.describe(step));
                assertThatCode(() -> model.take(step))
                        .as(() -> String.join("\n", trace))
                        .doesNotThrowAnyException();
            }
        }
    }

    @Test
    void ownerThatAwaitsNoInvalidation_isFoundWithATrace() {
        Model.Fault impatient =
                message -> Message.kind(message) == Message.OWNED ? message & ~0xff0000L : message;
        assertThatThrownBy(() -> explore(new Model(3, new int[] {0}, UNBOUNDED, impatient)))
                .isInstanceOf(AssertionError.class)
                .hasMessageContaining("node 0: receives WRITE");
    }
}
