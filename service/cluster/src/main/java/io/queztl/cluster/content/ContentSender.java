package io.queztl.cluster.content;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.images.disk.LayeredImage;
import io.queztl.store.transfer.Content;
import io.queztl.store.transfer.ContentStore;
import io.queztl.store.transfer.FileSender;
import java.io.IOException;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.function.Predicate;

/** Sends unchanging files to one node, unless it has them. */
public final class ContentSender {
    private final ContentStore store;
    private final ContentPeer peer;
    private final TransferMeter meter;

    /** Creates a sender for this node's files. */
    public ContentSender(Home home, ContentPeer peer, TransferMeter meter) {
        store = ContentStore.of(home);
        this.peer = peer;
        this.meter = meter;
    }

    /** Identifies files, by their names at the other node. Each is hashed once in its life. */
    public Map<String, Content> identify(Map<String, Path> files) throws IOException {
        if (files.keySet().stream().anyMatch(name -> name.endsWith(LayeredImage.SUFFIX))) {
            requireLayeredDisks();
        }
        Map<String, Content> contents = new TreeMap<>();
        for (Map.Entry<String, Path> file : files.entrySet()) {
            contents.put(file.getKey(), store.identify(file.getValue()));
        }
        return contents;
    }

    private void requireLayeredDisks() {
        try {
            peer.requireLayeredDisks();
        } catch (CommandException e) {
            // An unknown call has the same code as a node that does not answer.
            String _ = peer.defaultKernel();
            throw new CommandException(
                    ErrorCode.CONFLICT,
                    "the other node's Queztl cannot read images that are stored as layers; upgrade that node.",
                    e);
        }
    }

    /**
     * Sends the files that the node lacks, and returns what {@link #identify} does.
     *
     * @param own selects the files that Queztl manages; this node keeps a link to them, so that it
     *     need not receive them later
     */
    public Map<String, Content> send(Map<String, Path> files, Predicate<Path> own)
            throws IOException, InterruptedException {
        Map<String, Content> contents = identify(files);
        Map<String, Path> byDigest = new HashMap<>();
        for (Map.Entry<String, Path> file : files.entrySet()) {
            Content content = Objects.requireNonNull(contents.get(file.getKey()));
            byDigest.put(content.digest(), file.getValue());
            if (own.test(file.getValue())) {
                store.offer(file.getValue(), content);
            }
        }
        List<Content> missing = peer.missing(List.copyOf(contents.values()));
        if (!missing.isEmpty()) {
            meter.expect(missing.stream().mapToLong(Content::allocatedBytes).sum());
            Upload.send(
                    peer.receive(missing),
                    meter,
                    out -> {
                        for (Content content : missing) {
                            Path file = byDigest.get(content.digest());
                            if (file == null) {
                                throw new IOException("the node asks for an unknown file");
                            }
                            FileSender.send(file, content.digest(), out);
                        }
                    });
        }
        return contents;
    }
}
