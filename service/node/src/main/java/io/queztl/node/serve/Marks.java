package io.queztl.node.serve;

import io.queztl.base.files.DataFolder;
import io.queztl.base.files.Home;
import io.queztl.linux.DurableFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;

/** What a served node remembers across its starts, as empty files; see docs/formats/cluster.md. */
final class Marks {
    /** The node has been a member, so a cluster exists or has existed. */
    static final String MEMBER = "member";

    /** The node has drained itself, as opposed to its administrator. */
    static final String DRAINED = "drained";

    /** The prefix of the id of a VM that was stopped with the node. */
    static final String STOPPED = "stopped-";

    private final Path folder;

    Marks(Home home) throws IOException {
        folder = DataFolder.createPrivate(DataFolder.of(home).resolve("serve"));
    }

    boolean has(String mark) {
        return Files.exists(folder.resolve(mark));
    }

    void set(String mark) throws IOException {
        if (!has(mark)) {
            DurableFiles.write(folder.resolve(mark), "");
        }
    }

    void clear(String mark) throws IOException {
        DurableFiles.delete(folder.resolve(mark));
    }

    /** Returns the ids of the VMs that were stopped with the node. */
    List<String> stoppedVms() throws IOException {
        try (Stream<Path> files = Files.list(folder)) {
            return files.map(file -> String.valueOf(file.getFileName()))
                    .filter(name -> name.matches(STOPPED + "\\w+"))
                    .map(name -> name.substring(STOPPED.length()))
                    .sorted()
                    .toList();
        }
    }
}
