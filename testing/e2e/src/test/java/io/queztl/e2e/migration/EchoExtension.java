package io.queztl.e2e.migration;

import io.queztl.vmm.migration.ExtensionOutput;
import io.queztl.vmm.migration.ExtensionPhase;
import io.queztl.vmm.migration.SourceExtension;
import io.queztl.vmm.migration.TargetExtension;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.List;

/** Both sides of a migration extension that sends the name of each phase and lists its events. */
final class EchoExtension {
    private static final String NAME = "echo";

    private EchoExtension() {}

    record Source(List<String> events) implements SourceExtension {
        @Override
        public String name() {
            return NAME;
        }

        @Override
        public void send(ExtensionPhase phase, ExtensionOutput out) throws IOException {
            out.send(phase.name().getBytes(StandardCharsets.UTF_8));
        }

        @Override
        public void receive(byte[] reply) {
            events.add("reply " + new String(reply, StandardCharsets.UTF_8));
        }

        @Override
        public void resumed() {
            events.add("resumed");
        }

        @Override
        public void migrated() {
            events.add("migrated");
        }
    }

    record Target(List<String> events) implements TargetExtension {
        @Override
        public String name() {
            return NAME;
        }

        @Override
        public void receive(byte[] message) {
            events.add("received " + new String(message, StandardCharsets.UTF_8));
        }

        @Override
        public void end(ExtensionPhase phase, ExtensionOutput reply) throws IOException {
            reply.send(phase.name().getBytes(StandardCharsets.UTF_8));
        }

        @Override
        public void started() {
            events.add("started");
        }

        @Override
        public void aborted() {
            events.add("aborted");
        }
    }
}
