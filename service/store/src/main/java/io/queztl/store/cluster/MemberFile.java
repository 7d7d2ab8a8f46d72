package io.queztl.store.cluster;

import io.queztl.api.cluster.NodeAddress;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.Secret;
import io.queztl.base.files.DataFolder;
import io.queztl.base.files.Home;
import io.queztl.base.json.Json;
import io.queztl.base.json.RecordJson;
import io.queztl.base.tls.Identity;
import io.queztl.linux.DurableFiles;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.Map;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * This node's membership. Its file exists exactly while the node is a member.
 *
 * @param cluster the cluster's id
 * @param key the node's encoded {@link Identity}
 */
public record MemberFile(
        int version, String cluster, String name, NodeAddress address, Secret key) {
    /** The version of the format. */
    public static final int VERSION = 1;

    private static final String FILE = "member.json";
    private static final int MAX_BYTES = 16 << 10;
    private static final Pattern BEFORE_KEY = Pattern.compile("\"key\"\\s*:\\s*\"$");

    /** Returns the private folder for all of a node's cluster files. */
    public static Path folder(Home home) {
        return DataFolder.of(home).resolve("cluster");
    }

    /** Returns whether a node is a member, without reading the file. */
    public static boolean exists(Home home) {
        return Files.exists(folder(home).resolve(FILE));
    }

    /** Returns the path of a node's file. */
    public static Path path(Home home) {
        return folder(home).resolve(FILE);
    }

    /**
     * Returns a node's membership, or null if it has none.
     *
     * @throws CommandException if the file is damaged
     */
    public static @Nullable MemberFile read(Home home) {
        return read(home, true);
    }

    /**
     * Like {@link #read}, with a blank key: for a process that may run a guest, and must not have
     * it in memory.
     */
    public static @Nullable MemberFile withoutKey(Home home) {
        return read(home, false);
    }

    private static String blanked(Path file) throws IOException {
        try (FileChannel channel = FileChannel.open(file)) {
            // Neither the JDK nor the garbage collector copies a direct buffer.
            ByteBuffer bytes = ByteBuffer.allocateDirect(MAX_BYTES);
            while (channel.read(bytes) > 0) {}
            StringBuilder text = new StringBuilder();
            boolean secret = false;
            for (int i = 0; i < bytes.position(); i++) {
                char next = (char) (bytes.get(i) & 0xff);
                bytes.put(i, (byte) 0);
                if (!secret || next == '"') {
                    text.append(next);
                    secret = next == '"' && BEFORE_KEY.matcher(text).find();
                }
            }
            return text.toString();
        }
    }

    private static @Nullable MemberFile read(Home home, boolean withKey) {
        Path file = folder(home).resolve(FILE);
        try {
            if (!(Json.parse(withKey ? Files.readString(file) : blanked(file))
                            instanceof Map<?, ?> members)
                    || !Long.valueOf(VERSION).equals(members.get("version"))) {
                throw new IOException("it is not of version " + VERSION);
            }
            return RecordJson.PLAIN.read(MemberFile.class, members);
        } catch (NoSuchFileException e) {
            return null;
        } catch (IOException | Json.SyntaxException | RecordJson.ShapeException e) {
            throw new CommandException(
                    ErrorCode.HOST_FAILURE,
                    "cannot read %s: %s.".formatted(file, e.getMessage()),
                    e);
        }
    }

    /** Writes the file durably. */
    public void write(Home home) throws IOException {
        DurableFiles.write(
                DataFolder.createPrivate(folder(home)).resolve(FILE),
                Json.pretty(RecordJson.PLAIN.write(this)));
    }

    /** Deletes the file durably, which ends the membership. */
    public static void delete(Home home) throws IOException {
        DurableFiles.delete(folder(home).resolve(FILE));
    }

    /** Returns the error for a request that needs a cluster. */
    public static CommandException notAMember() {
        return new CommandException(
                ErrorCode.CONFLICT,
                "this node is in no cluster; create one with 'queztl cluster init', or use 'queztl cluster join'.");
    }
}
