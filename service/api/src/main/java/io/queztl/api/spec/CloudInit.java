package io.queztl.api.spec;

import static io.queztl.base.CommandException.usage;

import io.queztl.base.CommandException;
import io.queztl.base.process.ByteText;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The settings for cloud-init on a guest's disk.
 *
 * @param firstBoot SSH keys and host name
 * @param user an account to create, or null
 * @param commands shell lines that run at the end of the first boot
 * @param userData user data that replaces everything but the host name, as {@link ByteText}; or
 *     null
 */
public record CloudInit(
        FirstBoot firstBoot,
        @Nullable String user,
        List<String> commands,
        @Nullable String userData) {
    /** Checks that the settings are compatible. */
    public CloudInit {
        commands = List.copyOf(commands);
        firstBoot = firstBoot.checked();
        check(user, commands, userData != null);
        if (userData != null && !firstBoot.keys().isEmpty()) {
            throw usage("--user-data replaces all other cloud-init settings; leave --ssh-key out.");
        }
    }

    /**
     * Checks what can be checked before a user data file is read.
     *
     * @throws CommandException if the account name is invalid, or user data conflicts with the rest
     */
    public static void check(@Nullable String user, List<String> commands, boolean userData) {
        if (user != null && !isUserName(user)) {
            throw usage(
                    "--user takes lowercase letters, digits, - and _, starting with a letter, not '%s'."
                            .formatted(user));
        }
        if (userData && (user != null || !commands.isEmpty())) {
            throw usage(
                    "--user-data replaces all other cloud-init settings; leave --user and --run out.");
        }
    }

    /** Whether Debian's adduser, and so every Linux, accepts this name for an account. */
    public static boolean isUserName(String name) {
        return name.matches("[a-z_][a-z0-9_-]{0,31}");
    }

    /** Whether cloud-init has nothing to do. */
    public boolean isEmpty() {
        return user == null
                && commands.isEmpty()
                && userData == null
                && firstBoot.keys().isEmpty()
                && firstBoot.hostName() == null;
    }
}
