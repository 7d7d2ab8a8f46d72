package io.queztl.guests.stock;

import io.queztl.api.spec.CloudInit;
import io.queztl.api.spec.FirstBoot;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.json.Json;
import io.queztl.base.process.ByteText;
import io.queztl.images.archive.IsoWriter;
import io.queztl.linux.Sha256;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The seed disk for cloud-init: a small volume labelled {@code cidata} with the files of the
 * NoCloud data source. They are written as JSON, which is valid YAML and avoids YAML's quoting
 * rules.
 *
 * <p>The instance id is a hash of the configuration, so a disk is set up once for the same options,
 * and again when they change.
 *
 * @param firstBoot SSH keys and host name
 * @param user an account to create, or null to give the keys to the image's default account
 * @param commands shell commands that root runs at the end of the first boot
 * @param userData the user's own cloud-init data, which replaces everything but the host name;
 *     empty if there is none
 * @param vendorData replaces the default vendor data, or null; it is not part of the instance id
 */
public record CloudSeed(
        FirstBoot firstBoot,
        @Nullable String user,
        List<String> commands,
        byte[] userData,
        @Nullable String vendorData) {
    /** The volume label that cloud-init looks for. */
    static final String VOLUME = "cidata";

    private static final int ID_LETTERS = 16;
    private static final byte[] MARK = {(byte) 0xef, (byte) 0xbb, (byte) 0xbf};
    private static final byte[] GZIP = {0x1f, (byte) 0x8b};
    private static final int MIME_BYTES = 4096;

    /** First lines that cloud-init recognizes (its manual, "User data formats"). */
    private static final List<String> USER_DATA_STARTS =
            List.of(
                    "#cloud-config",
                    "#!",
                    "#include",
                    "#cloud-boothook",
                    "#part-handler",
                    "#upstart-job",
                    "## template:");

    /** Copies the list. */
    public CloudSeed {
        commands = List.copyOf(commands);
        userData = unmarked(userData);
    }

    /** Uses the default vendor data. */
    public CloudSeed(
            FirstBoot firstBoot, @Nullable String user, List<String> commands, byte[] userData) {
        this(firstBoot, user, commands, userData, null);
    }

    /** Strips the byte order mark that Windows editors add, which cloud-init does not expect. */
    private static byte[] unmarked(byte[] data) {
        int marks = Arrays.mismatch(data, MARK);
        return marks == MARK.length ? Arrays.copyOfRange(data, marks, data.length) : data;
    }

    /** Returns the seed for these settings, or null if they are empty. */
    public static @Nullable CloudSeed of(CloudInit settings) {
        byte[] data =
                settings.userData() == null ? new byte[0] : ByteText.bytes(settings.userData());
        return settings.isEmpty()
                ? null
                : new CloudSeed(settings.firstBoot(), settings.user(), settings.commands(), data);
    }

    /**
     * Writes the disk.
     *
     * @param file a new file
     */
    public void write(Path file) {
        try {
            IsoWriter.write(file, VOLUME, files());
        } catch (IOException e) {
            throw new CommandException(
                    ErrorCode.HOST_FAILURE,
                    "cannot write the cloud-init disk: %s.".formatted(e.getMessage()),
                    e);
        }
    }

    /** The files, by name. */
    Map<String, byte[]> files() {
        byte[] data = userData.length == 0 ? configuration("", true) : userData;
        Map<String, Object> meta = new LinkedHashMap<>();
        meta.put("instance-id", "queztl-" + id(data));
        if (firstBoot.hostName() != null) {
            meta.put("local-hostname", firstBoot.hostName());
        }
        Map<String, byte[]> files = new LinkedHashMap<>();
        files.put("meta-data", utf8(Json.write(meta) + "\n"));
        boolean own = userData.length == 0 && user != null;
        files.put("user-data", own ? configuration(adaptation(), false) : data);
        if (vendorData != null) {
            files.put("vendor-data", utf8(vendorData));
        } else if (firstBoot.hostName() != null) {
            // Separate from the user data, which may be anything. Without it, sudo cannot resolve
            // the host name.
            files.put("vendor-data", utf8("#cloud-config\n{\"manage_etc_hosts\":\"localhost\"}\n"));
        }
        return files;
    }

    /**
     * Whether cloud-init recognizes the user data, which it decides by the first non-blank text. It
     * silently ignores all other data.
     */
    public static boolean isUserData(byte[] data) {
        if (data.length > 1 && data[0] == GZIP[0] && data[1] == GZIP[1]) {
            return true;
        }
        String text =
                new String(unmarked(data), StandardCharsets.ISO_8859_1).toLowerCase(Locale.ROOT);
        String head = text.substring(0, Math.min(text.length(), MIME_BYTES));
        return USER_DATA_STARTS.stream().anyMatch(text.stripLeading()::startsWith)
                || head.contains("mime-version:");
    }

    /**
     * A script that adapts the new account to systems without bash, or with doas instead of sudo,
     * such as Alpine.
     */
    private String adaptation() {
        return """
        [ -x /bin/bash ] || sed -i 's#^\\(%1$s:.*\\):/bin/bash$#\\1:/bin/sh#' /etc/passwd
        if ! command -v sudo && command -v doas; then
            if [ -d /etc/doas.d ]; then file=/etc/doas.d/%1$s.conf; else file=/etc/doas.conf; fi
            echo 'permit nopass %1$s' >>$file
        fi >/dev/null
        """
                .formatted(user);
    }

    /**
     * Generates user data from the options.
     *
     * @param before a script that runs before the user's commands, or empty; it is not part of the
     *     instance id, so that changing it does not set disks up again
     * @param forId keeps an account's empty list of keys, which cloud-init rejects, but existing
     *     instance ids include
     */
    private byte[] configuration(String before, boolean forId) {
        Map<String, Object> all = new LinkedHashMap<>();
        if (user != null) {
            Map<String, Object> account = new LinkedHashMap<>();
            account.put("name", user);
            account.put("shell", "/bin/bash");
            account.put("sudo", "ALL=(ALL) NOPASSWD:ALL");
            account.put("lock_passwd", true);
            if (forId || !firstBoot.keys().isEmpty()) {
                account.put("ssh_authorized_keys", firstBoot.keys());
            }
            all.put("users", List.of(account));
        } else if (!firstBoot.keys().isEmpty()) {
            all.put("ssh_authorized_keys", firstBoot.keys());
        }
        if (!commands.isEmpty() || !before.isEmpty()) {
            // Each command is a list: YAML 1.1 may read a plain string as another type.
            List<Object> lines = new ArrayList<>();
            if (!before.isEmpty()) {
                lines.add(List.of("sh", "-c", before));
            }
            for (String command : commands) {
                lines.add(List.of("sh", "-c", command));
            }
            all.put("runcmd", lines);
        }
        return utf8("#cloud-config\n" + Json.write(all) + "\n");
    }

    private String id(byte[] data) {
        MessageDigest sum = Sha256.create();
        sum.update(utf8(String.valueOf(firstBoot.hostName())));
        sum.update((byte) 0);
        return HexFormat.of().formatHex(sum.digest(data)).substring(0, ID_LETTERS);
    }

    private static byte[] utf8(String text) {
        return text.getBytes(StandardCharsets.UTF_8);
    }
}
