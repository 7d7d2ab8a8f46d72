package io.queztl.cluster.scheduler;

import io.queztl.testkit.LongTest;
import io.queztl.testkit.random.Seeds;
import org.junit.jupiter.api.Test;

/** See {@link ClusterSimulation}. The times that it prints are no pass marks. */
class ClusterSimulationTest {
    private static void simulate(int nodes) {
        System.out.print(new ClusterSimulation(Seeds.seed("ClusterSimulationTest"), nodes).run());
    }

    @Test
    void sixtyNodes_keepTheirBoundsAndSettle() {
        simulate(60);
    }

    @Test
    @LongTest
    void thousandNodes_keepTheirBoundsAndSettle() {
        simulate(Integer.getInteger("queztl.simulation.nodes", 1000));
    }
}
