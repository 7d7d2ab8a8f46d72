package io.queztl.runner;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.api.spec.Guest;
import io.queztl.api.spec.ImageOverrides;
import io.queztl.api.spec.VmSpec;
import io.queztl.runner.console.StatusPort;
import io.queztl.vmm.builder.Outcome;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

class CommandWatchTest {
    private static final Guest.Linux LINUX = new Guest.Linux(null, false, false, false);
    private static final Guest IMAGE =
            Guest.Image.of("alpine", List.of("true"), ImageOverrides.NONE, LINUX);

    private final StatusPort port = new StatusPort();
    private final CompletableFuture<Void> handedOff = new CompletableFuture<>();
    private final List<String> events = new ArrayList<>();
    private final RunListener detached =
            new RunListener() {
                @Override
                public boolean isDetached() {
                    return true;
                }

                @Override
                public void commandStarted() {
                    events.add("started");
                }

                @Override
                public void commandFailed(int status, String reason) {
                    events.add(status + " " + reason);
                }
            };

    private CommandWatch watch(Guest guest) {
        return Objects.requireNonNull(
                CommandWatch.start(VmSpec.builder(guest).build(), port, handedOff, null, detached));
    }

    private void guestSends(String line) throws IOException {
        port.write((line + "\n").getBytes(StandardCharsets.UTF_8));
    }

    private Ending ending(Outcome outcome) {
        return new Ending(outcome, true, port.status(), false, false, false);
    }

    @Test
    void commandThatStarts_isReportedOnce() throws IOException {
        CommandWatch watch = watch(IMAGE);
        guestSends("started");
        assertThat(events).containsExactly("started");
        watch.ended(ending(new Outcome.PoweredOff()), ExitStatus.NO_STATUS);
        assertThat(events).containsExactly("started");
    }

    @Test
    void failure_isReportedAfterTheEnd_withoutControlCharacters() throws IOException {
        CommandWatch watch = watch(IMAGE);
        guestSends("failed=127 queztl: \u00e4\u001b[2J: not found\r");
        assertThat(events).isEmpty();
        watch.ended(ending(new Outcome.PoweredOff()), 127);
        assertThat(events).containsExactly("127 \u00e4 [2J: not found");
    }

    @Test
    void guestThatEndsBeforeItsCommand_isAFailure() {
        watch(IMAGE).ended(ending(new Outcome.PoweredOff()), ExitStatus.NO_STATUS);
        assertThat(events).singleElement().asString().startsWith("7 the guest ended before");
    }

    @Test
    void stockGuest_startsWhenItListensAndHasItsCommand() throws IOException {
        watch(new Guest.Stock("true", LINUX));
        guestSends("hears");
        assertThat(events).isEmpty();
        handedOff.complete(null);
        assertThat(events).containsExactly("started");
    }

    @Test
    void foregroundRun_isNotWatched() {
        VmSpec spec = VmSpec.builder(IMAGE).build();
        assertThat(CommandWatch.start(spec, port, handedOff, null, RunListener.NONE)).isNull();
    }
}
