package io.queztl.api.spec;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import java.util.List;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The first-boot settings of a guest with its own init system.
 *
 * @param keys public SSH keys that may log in: lines of an {@code authorized_keys} file
 * @param hostName the guest's host name, or null to leave it unchanged
 */
public record FirstBoot(List<String> keys, @Nullable String hostName) {
    private static final Pattern KEY =
            Pattern.compile(
                    "(ssh-|ecdsa-sha2-|sk-)[a-z0-9@.-]{2,60} [A-Za-z0-9+/]{16,16384}={0,3}"
                            + "( [^\\p{Cntrl}]*)?");
    private static final String LABEL = "[A-Za-z0-9]([A-Za-z0-9-]{0,61}[A-Za-z0-9])?";
    private static final Pattern HOST_NAME = Pattern.compile(LABEL + "(\\." + LABEL + ")*");

    /** Linux's limit (sethostname(2)). */
    private static final int MAX_HOST_NAME = 64;

    /** Copies the keys. */
    public FirstBoot {
        keys = List.copyOf(keys);
    }

    /**
     * Validates the keys and the name, which become lines of the guest's files, and returns this.
     *
     * @throws CommandException if a key or the name is invalid
     */
    public FirstBoot checked() {
        for (String key : keys) {
            if (!isKey(key)) {
                throw new CommandException(
                        ErrorCode.INVALID_ARGUMENT,
                        "'%s' is not an OpenSSH public key.".formatted(key));
            }
        }
        checkHostName(hostName);
        return this;
    }

    /**
     * Checks a host name, which may be null.
     *
     * @throws CommandException if it is invalid
     */
    public static void checkHostName(@Nullable String name) {
        if (name != null && !isHostName(name)) {
            throw new CommandException(
                    ErrorCode.INVALID_ARGUMENT,
                    "--hostname takes dot-separated labels of letters, digits and inner hyphens, not '%s'."
                            .formatted(name));
        }
    }

    /** Whether a line is a public key as ssh-keygen writes it: type, key, comment. */
    public static boolean isKey(String line) {
        return KEY.matcher(line).matches();
    }

    /** Whether Linux accepts a host name, and DNS can resolve it (RFC 1123, 2.1). */
    public static boolean isHostName(String name) {
        return name.length() <= MAX_HOST_NAME && HOST_NAME.matcher(name).matches();
    }
}
