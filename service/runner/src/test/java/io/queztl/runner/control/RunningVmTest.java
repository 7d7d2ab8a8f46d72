package io.queztl.runner.control;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.api.spec.CgroupLimits;
import io.queztl.devices.virtio.console.ConsolePort;
import io.queztl.linux.Log;
import io.queztl.runner.agent.GuestAgent;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class RunningVmTest {
    @AfterEach
    void release() {
        Log.recordIn(null);
    }

    @Test
    void limitsThatNoAgentTakes_areAWarning_unlessTheVmHasEnded() {
        List<String> events = new ArrayList<>();
        Log.recordIn(events::add);
        GuestAgent silent = new GuestAgent(ConsolePort.named("agent"));
        CgroupLimits limits = new CgroupLimits(1 << 30, 50, 0);

        RunningVm.applyLimits(silent, () -> limits, 0, () -> true);
        assertThat(events).isEmpty();

        RunningVm.applyLimits(silent, () -> limits, 0, () -> false);
        assertThat(events)
                .singleElement()
                .asString()
                .contains("cannot apply the new limits", "does not answer", "repeat the update");
    }
}
