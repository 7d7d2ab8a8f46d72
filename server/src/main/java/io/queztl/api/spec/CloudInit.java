package io.queztl.api.spec;

import static io.queztl.base.CommandException.usage;

import io.queztl.base.CommandException;
import io.queztl.base.process.ByteText;
import io.queztl.guests.stock.CloudSeed;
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
        if (user != null && !CloudSeed.isUserName(user)) {
            throw usage(
                    "--user takes small letters, digits, - and _, and a letter first, not '%s'."
                            .formatted(user));
        }
        if (userData && (user != null || !commands.isEmpty())) {
            throw usage("--user-data is all that cloud-init gets; leave --user and --run out.");
        }
    }

    /** The disk that says it, or null if there is nothing to say. */
    public @Nullable CloudSeed seed() {
        boolean any =
                user != null
                        || !commands.isEmpty()
                        || userData != null
                        || !firstBoot.keys().isEmpty()
                        || firstBoot.hostName() != null;
        byte[] data = userData == null ? new byte[0] : ByteText.bytes(userData);
        return any ? new CloudSeed(firstBoot, user, commands, data) : null;
    }
}
