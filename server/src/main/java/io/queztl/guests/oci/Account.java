package io.queztl.guests.oci;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.images.disk.DiskImage;
import io.queztl.images.disk.ImageOptions;
import io.queztl.images.disk.Images;
import io.queztl.images.ext4.Ext4Reader;
import io.queztl.images.partition.DiskSlice;
import io.queztl.images.tree.FileTree;
import io.queztl.vmm.config.DiskConfig;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Who an image's command runs as, by its own {@code /etc/passwd} and {@code /etc/group}, as {@code
 * docker run} finds it.
 *
 * @param user number of the user
 * @param group number of the group
 * @param groups numbers of further groups
 * @param home the home folder, for the environment
 */
public record Account(int user, int group, List<Integer> groups, String home) {
    private static final int MAX_FILE_BYTES = 4 << 20;
    private static final int MAX_GROUPS = 64;

    /**
     * Stands for a {@code USER} that the image does not have: it can be stored, but not started.
     */
    private static final Account MISSING = new Account(-1, -1, List.of(), "/");

    /** Where the two files are. */
    public interface Source {
        /**
         * All of a file.
         *
         * @param path without a slash in front
         * @param most how many bytes it may have
         * @return null if it is not there
         */
        byte @Nullable [] read(String path, int most) throws IOException;
    }

    /** Copies the list. */
    public Account {
        groups = List.copyOf(groups);
    }

    /**
     * Finds the account of an image that is being stored.
     *
     * @param name the image's {@code User}: empty, or a name or number of a user, perhaps with a
     *     colon and one of a group
     * @return one that {@link #isMissing}, if the image has no such user or group
     */
    static Account ofImage(String name, Source files) throws IOException {
        try {
            return find(name, files);
        } catch (NoSuchUserException e) {
            return MISSING;
        }
    }

    /** Whether the image did not have its user, who must then be looked up at each start. */
    public boolean isMissing() {
        return user < 0;
    }

    /**
     * Finds it on a disk that no VM has.
     *
     * @param name as for an image's own user
     * @throws CommandException if the disk has no such user or group, or cannot be read
     */
    public static Account find(String name, DiskConfig disk) {
        ImageOptions options = new ImageOptions(true, disk.overlay());
        try (DiskImage image = Images.open(disk.location(), disk.format(), options)) {
            return find(name, Ext4Reader.open(DiskSlice.of(image))::read);
        } catch (NoSuchUserException e) {
            throw new CommandException(
                    ErrorCode.INVALID_ARGUMENT,
                    "--user: the image has no user or group '%s' in /etc/passwd and /etc/group;"
                                    .formatted(FileTree.shown(name))
                            + " numbers always work.",
                    e);
        } catch (IOException e) {
            throw new CommandException(
                    ErrorCode.BAD_IMAGE,
                    "the users on the image's disk cannot be read: %s.".formatted(e.getMessage()),
                    e);
        }
    }

    /** A user or a group that is not there. */
    private static final class NoSuchUserException extends IOException {
        private static final long serialVersionUID = 1;

        NoSuchUserException(String name) {
            super(
                    "its command is to run as '%s', which it does not have"
                            .formatted(FileTree.shown(name)));
        }
    }

    /**
     * Finds it in files from wherever.
     *
     * @throws IOException if there is no such user or group
     */
    public static Account find(String name, Source files) throws IOException {
        String[] parts = name.split(":", 2);
        String user = parts[0].isEmpty() ? "0" : parts[0];
        List<String[]> groups = lines(files, "etc/group", 3);
        String @Nullable [] entry = entry(lines(files, "etc/passwd", 6), user);
        int uid = entry != null ? number(entry[2], name) : number(user, name);
        int gid = entry != null ? number(entry[3], name) : 0;
        List<Integer> more = new ArrayList<>();
        if (parts.length > 1 && !parts[1].isEmpty()) {
            String @Nullable [] group = entry(groups, parts[1]);
            gid = number(group != null ? group[2] : parts[1], name);
        } else if (entry != null) {
            for (String[] group : groups) {
                boolean member =
                        group.length > 3 && Arrays.asList(group[3].split(",")).contains(entry[0]);
                if (member && more.size() < MAX_GROUPS) {
                    more.add(number(group[2], name));
                }
            }
        }
        return new Account(uid, gid, more, entry != null && !entry[5].isEmpty() ? entry[5] : "/");
    }

    /** Its numbers: {@code USER:GROUP[:GROUP...]}. */
    public String numbers() {
        StringBuilder text = new StringBuilder().append(user).append(':').append(group);
        // As after a login: a set-group-ID program does not rid the user of the first group.
        if (!groups.contains(group) && groups.size() < MAX_GROUPS) {
            text.append(':').append(group);
        }
        groups.forEach(each -> text.append(':').append(each));
        return text.toString();
    }

    private static int number(String text, String name) throws IOException {
        try {
            int number = Integer.parseInt(text);
            if (number >= 0) {
                return number;
            }
        } catch (NumberFormatException e) {
            // The sentence below says it.
        }
        throw new NoSuchUserException(name);
    }

    private static String @Nullable [] entry(List<String[]> lines, String nameOrNumber) {
        for (String[] line : lines) {
            if (line[0].equals(nameOrNumber)) {
                return line;
            }
        }
        for (String[] line : lines) {
            if (line[2].equals(nameOrNumber)) {
                return line;
            }
        }
        return null;
    }

    private static List<String[]> lines(Source files, String path, int fields) throws IOException {
        byte[] bytes = files.read(path, MAX_FILE_BYTES);
        if (bytes == null) {
            return List.of();
        }
        return new String(bytes, StandardCharsets.ISO_8859_1)
                .lines()
                .map(line -> line.split(":", -1))
                .filter(line -> line.length >= fields)
                .toList();
    }
}
