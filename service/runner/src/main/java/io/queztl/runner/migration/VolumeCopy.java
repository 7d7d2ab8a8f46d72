package io.queztl.runner.migration;

import io.queztl.api.spec.VolumePaths;
import io.queztl.base.files.Home;
import io.queztl.store.transfer.TreeReceiver;
import io.queztl.store.transfer.TreeSender;
import io.queztl.vmm.migration.ExtensionOutput;
import io.queztl.vmm.migration.ExtensionPhase;
import io.queztl.vmm.migration.SourceExtension;
import io.queztl.vmm.migration.TargetExtension;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/**
 * Copies named volumes in the migration stream: all files before the target builds its machine,
 * their changes in each round, and the last ones in the downtime. A message is the index of a
 * volume [2], and a message of its {@link TreeSender}.
 */
final class VolumeCopy {
    private static final String NAME = "volumes";

    private VolumeCopy() {}

    private static Path folder(Home home, String volume) throws IOException {
        if (!VolumePaths.isName(volume)) {
            throw new IOException("a volume has an invalid name");
        }
        return VolumePaths.folder(home, volume);
    }

    /** The source's side. */
    static final class Sender implements SourceExtension {
        private final Home home;
        private final List<String> volumes;
        private final List<TreeSender> trees = new ArrayList<>();
        private long roundBytes;

        Sender(Home home, List<String> volumes) {
            this.home = home;
            this.volumes = volumes;
        }

        @Override
        public String name() {
            return NAME;
        }

        @Override
        public void send(ExtensionPhase phase, ExtensionOutput out) throws IOException {
            if (phase == ExtensionPhase.GO) {
                return;
            }
            roundBytes = 0;
            for (int i = 0; i < volumes.size(); i++) {
                if (i == trees.size()) {
                    trees.add(new TreeSender(folder(home, volumes.get(i))));
                }
                short index = (short) i;
                trees.get(i)
                        .round(message -> {
                            roundBytes += message.length;
                            out.send(
                                    ByteBuffer.allocate(Short.BYTES + message.length)
                                            .putShort(index)
                                            .put(message)
                                            .array());
                        });
            }
        }

        /** Finding the changes costs a round, so the last round stands in for the next. */
        @Override
        public long pendingBytes() {
            return roundBytes;
        }

        @Override
        public void resumed() {
            trees.forEach(TreeSender::close);
        }

        @Override
        public void migrated() {
            trees.forEach(TreeSender::close);
        }
    }

    /** The target's side. Its node has created the volumes, empty. */
    static final class Receiver implements TargetExtension {
        private final List<TreeReceiver> trees = new ArrayList<>();

        Receiver(Home home, List<String> volumes) throws IOException {
            for (String volume : volumes) {
                trees.add(TreeReceiver.ofTree(folder(home, volume)));
            }
        }

        @Override
        public String name() {
            return NAME;
        }

        @Override
        public void receive(byte[] message) throws IOException {
            int index = message.length < Short.BYTES ? -1 : ByteBuffer.wrap(message).getShort();
            if (index < 0 || index >= trees.size()) {
                throw new IOException("the source has sent an unknown volume");
            }
            trees.get(index).receive(Arrays.copyOfRange(message, Short.BYTES, message.length));
        }

        @Override
        public void end(ExtensionPhase phase, ExtensionOutput reply) throws IOException {
            if (phase != ExtensionPhase.GO) {
                for (TreeReceiver tree : trees) {
                    tree.sync();
                }
            }
        }

        @Override
        public void started() {
            trees.forEach(TreeReceiver::close);
        }

        @Override
        public void aborted() {
            trees.forEach(TreeReceiver::close);
        }
    }
}
