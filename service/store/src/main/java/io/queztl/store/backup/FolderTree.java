package io.queztl.store.backup;

import io.queztl.devices.share.LinkOwners;
import io.queztl.devices.share.Notes;
import io.queztl.images.disk.DiskUnits;
import io.queztl.images.tree.FileNode;
import io.queztl.store.transfer.TreeMessage;
import io.queztl.store.transfer.TreeMessage.Kind;
import java.io.IOException;
import java.io.OutputStream;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The files of a folder volume in a backup: their messages, and where their data is. It is built by
 * the messages of a {@link TreeSender}, as a real folder would be.
 */
final class FolderTree implements StoredFiles {
    private static final int TYPE = 0170000;
    private static final long NANOS = 1_000_000_000;

    final Entry root = new Entry(TreeMessage.of(Kind.FOLDER, "", 0, 0));

    private final Repository repository;
    private final List<TreeMessage> attributes = new ArrayList<>();
    private Entry last = root;

    /** A file, folder or link. */
    static final class Entry {
        final TreeMessage creation;
        final SortedMap<String, Entry> children = new TreeMap<>();

        /** Each has one message. */
        final List<Chunk> data = new ArrayList<>();

        /** Its attributes, and then its status; empty for a hard link. */
        List<TreeMessage> status = List.of();

        private Entry(TreeMessage creation) {
            this.creation = creation;
        }

        private @Nullable String attribute(String name) {
            for (TreeMessage each : status) {
                if (each.kind() == Kind.ATTRIBUTE && each.path().equals(name)) {
                    return each.text();
                }
            }
            return null;
        }
    }

    FolderTree(Repository repository) {
        this.repository = repository;
    }

    /** Reads an indexed folder, without the data of its files. */
    static FolderTree read(Repository repository, ChunkStream stream) throws IOException {
        FolderTree tree = new FolderTree(repository);
        for (Chunk index : stream.indexes()) {
            for (Chunk chunk : repository.entries(index).values()) {
                if (chunk.number() % 2 == FolderCopy.DATA) {
                    tree.addData(chunk);
                    continue;
                }
                for (byte[] message : StreamReader.messages(repository.read(chunk))) {
                    tree.apply(TreeMessage.decode(message));
                }
            }
        }
        return tree;
    }

    /** Adds to the file that was created last. */
    void addData(Chunk chunk) {
        last.data.add(chunk);
    }

    /** Applies a message that has no data of a file. */
    void apply(TreeMessage message) throws IOException {
        String path = message.path();
        int slash = path.lastIndexOf('/');
        String parent = path.substring(0, Math.max(0, slash));
        switch (message.kind()) {
            case REMOVE -> get(parent).children.remove(path.substring(slash + 1));
            case FOLDER, FILE, SYMBOLIC_LINK, HARD_LINK -> {
                last = new Entry(message);
                get(parent).children.put(path.substring(slash + 1), last);
            }
            case ATTRIBUTE -> attributes.add(message);
            case STATUS -> {
                attributes.add(message);
                get(path).status = List.copyOf(attributes);
                attributes.clear();
            }
            case REOPEN, DATA, ZEROS -> throw invalid();
        }
    }

    private static DamagedBackupException invalid() {
        return new DamagedBackupException("the list of a volume's files is invalid");
    }

    @Nullable Entry find(String path) {
        Entry entry = root;
        for (String name : path.split("/", -1)) {
            if (entry != null && !name.isEmpty()) {
                entry = entry.children.get(name);
            }
        }
        return entry;
    }

    private Entry get(String path) throws IOException {
        if (find(path) instanceof Entry entry) {
            return entry;
        }
        throw invalid();
    }

    @Override
    public boolean visit(String path, boolean recursive, Visitor visitor) throws IOException {
        Entry top = find(path);
        if (top != null) {
            visit(top, "", recursive ? Integer.MAX_VALUE : 1, visitor);
        }
        return top != null;
    }

    private void visit(Entry entry, String path, int depth, Visitor visitor) throws IOException {
        Entry file = entry.creation.kind() == Kind.HARD_LINK ? get(entry.creation.text()) : entry;
        visitor.visit(path, node(file, note(entry, file)), out -> copy(file, out));
        if (depth > 0) {
            for (Map.Entry<String, Entry> child : entry.children.entrySet()) {
                String below = path.isEmpty() ? child.getKey() : path + "/" + child.getKey();
                if (!child.getKey().equals(LinkOwners.FOLDER)) {
                    visit(child.getValue(), below, depth - 1, visitor);
                }
            }
        }
    }

    /** Returns the owner of a name, whose file is another entry if it is a hard link. */
    private Notes.Note note(Entry name, Entry file) throws IOException {
        Notes.Note note;
        if (file.creation.kind() == Kind.SYMBOLIC_LINK) {
            String path = name.creation.path();
            int slash = path.lastIndexOf('/');
            Entry folder = get(path.substring(0, Math.max(0, slash)));
            note =
                    LinkOwners.inCopy(
                            path.substring(slash + 1),
                            file.creation.text(),
                            folder.attribute(Notes.ATTRIBUTE + LinkOwners.SUFFIX),
                            key ->
                                    folder.children.get(LinkOwners.FOLDER) instanceof Entry more
                                                    && more.children.get(key) instanceof Entry link
                                            ? link.creation.text()
                                            : null);
        } else {
            note =
                    file.attribute(Notes.ATTRIBUTE) instanceof String text
                            ? Notes.Note.parse(text)
                            : null;
        }
        return Objects.requireNonNullElse(note, new Notes.Note(0, 0, 0, 0));
    }

    private static FileNode node(Entry entry, Notes.Note note) throws IOException {
        if (entry.status.isEmpty()) {
            throw invalid();
        }
        FileNode.Kind kind =
                switch (entry.creation.kind()) {
                    case FOLDER -> FileNode.Kind.DIRECTORY;
                    case SYMBOLIC_LINK -> FileNode.Kind.SYMBOLIC_LINK;
                    // No reader tells the special files apart.
                    default -> (note.mode() & TYPE) == 0 ? FileNode.Kind.FILE : FileNode.Kind.FIFO;
                };
        TreeMessage status = entry.status.getLast();
        int mode = (int) status.first() | note.mode();
        return new FileNode(kind, mode)
                .owned(mode, note.user(), note.group())
                .changed(Math.floorDiv(status.second(), NANOS), 0)
                .pointingTo(entry.creation.text())
                .holding(0, entry.creation.first());
    }

    private void copy(Entry file, OutputStream out) throws IOException {
        long done = 0;
        for (Chunk chunk : file.data) {
            for (byte[] bytes : StreamReader.messages(repository.read(chunk))) {
                TreeMessage block = TreeMessage.decode(bytes);
                int length = block.data().remaining();
                writeZeros(block.first() - done, out);
                out.write(bytes, bytes.length - length, length);
                done = block.first() + length;
            }
        }
        writeZeros(file.creation.first() - done, out);
    }

    private static void writeZeros(long count, OutputStream out) throws IOException {
        if (count < 0) {
            throw invalid();
        }
        byte[] zeros = new byte[(int) Math.min(count, DiskUnits.UNIT)];
        for (long left = count; left > 0; left -= zeros.length) {
            out.write(zeros, 0, (int) Math.min(left, zeros.length));
        }
    }
}
