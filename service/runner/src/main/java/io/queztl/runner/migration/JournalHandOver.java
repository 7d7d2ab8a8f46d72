package io.queztl.runner.migration;

import io.queztl.runner.journal.DiskJournal;
import io.queztl.store.journal.JournalFormat;
import io.queztl.vmm.migration.ExtensionOutput;
import io.queztl.vmm.migration.ExtensionPhase;
import io.queztl.vmm.migration.SourceExtension;
import io.queztl.vmm.migration.TargetExtension;
import java.io.ByteArrayInputStream;
import java.io.DataInputStream;
import java.io.IOException;

/**
 * Lets a migration's target continue the stream of disk changes, so that its flushes need not wait
 * for a new checkpoint.
 */
final class JournalHandOver {
    static final String NAME = "journal";

    private JournalHandOver() {}

    record Sender(DiskJournal journal) implements SourceExtension {
        @Override
        public String name() {
            return NAME;
        }

        @Override
        public void send(ExtensionPhase phase, ExtensionOutput out) throws IOException {
            // The earlier ones only warm up the code of the downtime.
            if (phase == ExtensionPhase.ROUND || phase == ExtensionPhase.DOWNTIME) {
                out.send(JournalFormat.header(journal.handOver()));
            }
        }

        @Override
        public void migrated() {
            journal.finish();
        }
    }

    record Receiver(DiskJournal journal) implements TargetExtension {
        @Override
        public String name() {
            return NAME;
        }

        @Override
        public void receive(byte[] message) throws IOException {
            journal.resume(
                    JournalFormat.readHeader(
                            new DataInputStream(new ByteArrayInputStream(message))));
        }
    }
}
