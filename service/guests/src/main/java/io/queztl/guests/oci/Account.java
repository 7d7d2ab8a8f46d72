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
 * The account that an image's command runs as, resolved from the image's {@code /etc/passwd} and
 * {@code /etc/group} as {@code docker run} does.
 *
 * @param user the user id
 * @param group the primary group id
 * @param groups supplementary group ids
 * @param home the home folder, for the environment
 */
public record Account(int user, int group, List<Integer> groups, String home) {
    private static final int MAX_FILE_BYTES = 4 << 20;
    private static final int MAX_GROUPS = 64;

    /**
     * Represents a {@code USER} that does not exist in the image, which can then be stored but not
     * started.
     */
    private static final Account MISSING = new Account(-1, -1, List.of(), "/");

    /** Provides the two files. */
    public interface Source {
        /**
         * Reads a whole file.
         *
         * @param path without a leading slash
         * @param most the maximum size in bytes
         * @return null if it does not exist
         */
        byte @Nullable [] read(String path, int most) throws IOException;
    }

    /** Copies the list. */
    public Account {
        groups = List.copyOf(groups);
    }

    /**
     * Resolves the account of an image that is being stored.
     *
     * @param name the image's {@code User}: empty, or {@code USER[:GROUP]} as names or ids
     * @return an account that {@link #isMissing} if the image has no such user or group
     */
    static Account ofImage(String name, Source files) throws IOException {
        try {
            return find(name, files);
        } catch (NoSuchUserException e) {
            return MISSING;
        }
    }

    /** Whether the image lacks its user, which must then be resolved at each start. */
    public boolean isMissing() {
        return user < 0;
    }

    /**
     * Resolves an account on a disk that no VM is using.
     *
     * @param name in the format of an image's {@code User}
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
                            + " use a numeric id instead.",
                    e);
        } catch (IOException e) {
            throw new CommandException(
                    ErrorCode.BAD_IMAGE,
                    "cannot read the users on the image's disk: %s.".formatted(e.getMessage()),
                    e);
        }
    }

    /** A user or group does not exist. */
    private static final class NoSuchUserException extends IOException {
        private static final long serialVersionUID = 1;

        NoSuchUserException(String name) {
            super("its user '%s' does not exist in the image".formatted(FileTree.shown(name)));
        }
    }

    /**
     * Resolves an account in the given files.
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

    /** Returns its ids as {@code USER:GROUP[:GROUP...]}. */
    public String numbers() {
        StringBuilder text = new StringBuilder().append(user).append(':').append(group);
        // As after a login, so that a set-group-ID program does not drop the user's primary group.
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
            // Reported below.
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
