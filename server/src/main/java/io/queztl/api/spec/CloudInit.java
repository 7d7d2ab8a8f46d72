package io.queztl.api.spec;

import static io.queztl.base.CommandException.usage;

import io.queztl.base.CommandException;
import io.queztl.base.process.ByteText;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * What cloud-init on a disk is told; nothing if nothing is here.
 *
 * @param firstBoot keys and name
 * @param user an account to make, or null
 * @param commands lines for the guest's shell at the end of the first boot
 * @param userData user data in place of all but the guest's name, as {@link ByteText}; or null
 */
public record CloudInit(
        FirstBoot firstBoot,
        @Nullable String user,
        List<String> commands,
        @Nullable String userData) {
    /** Checks that they go together. */
    public CloudInit {
        commands = List.copyOf(commands);
        firstBoot = firstBoot.checked();
        check(user, commands, userData != null);
        if (userData != null && !firstBoot.keys().isEmpty()) {
            throw usage("--user-data is all that cloud-init gets; leave --ssh-key out.");
        }
    }

    /**
     * Checks what can be before a file of user data is read.
     *
     * @throws CommandException if the name is none for an account, or there are user data beside
     */
    public static void check(@Nullable String user, List<String> commands, boolean userData) {
        if (user != null && !isUserName(user)) {
            throw usage(
                    "--user takes small letters, digits, - and _, and a letter first, not '%s'."
                            .formatted(user));
        }
        if (userData && (user != null || !commands.isEmpty())) {
            throw usage("--user-data is all that cloud-init gets; leave --user and --run out.");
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
