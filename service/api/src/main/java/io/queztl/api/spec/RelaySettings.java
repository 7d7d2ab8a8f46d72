package io.queztl.api.spec;

import static io.queztl.base.CommandException.usage;

import io.queztl.base.CommandException;
import java.nio.file.Path;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The sockets that an image's guest shares with the outside ({@code docs/inside/relay.md}).
 *
 * @param sockets Unix sockets of the host that appear in the guest
 * @param ports with whom the guest shares its listening TCP ports: {@link #HOST}, the id of a VM,
 *     or null for nobody
 */
public record RelaySettings(List<Socket> sockets, @Nullable String ports) {
    /** The value of {@link #ports} for the host's loopback address. */
    public static final String HOST = "host";

    private static final int MAX_SOCKETS = 64;

    /**
     * A stream socket of the host at a path of the guest.
     *
     * @param host absolute, as is {@code path}
     */
    public record Socket(Path host, String path) {
        /** Checks the paths. */
        public Socket {
            if (!host.isAbsolute() || !path.matches("/[^\\x00]*[^/\\x00]")) {
                throw usage(
                        "cannot bind the socket %s at '%s': both paths must be absolute, and name a file."
                                .formatted(host, path));
            }
        }
    }

    /**
     * Checks the settings.
     *
     * @throws CommandException if they are invalid
     */
    public RelaySettings {
        sockets = List.copyOf(sockets);
        if (sockets.size() > MAX_SOCKETS) {
            throw usage("a VM can have at most %d bound sockets.".formatted(MAX_SOCKETS));
        }
        if (ports != null && !ports.equals(HOST) && !ports.matches("[0-9a-f]{64}")) {
            throw usage(
                    "'ports' must be 'host' or the whole id of a VM, not '%s'.".formatted(ports));
        }
    }

    /** Returns the settings of a guest, restored or not; null if it has none. */
    public static @Nullable RelaySettings of(Guest guest) {
        return switch (guest) {
            case Guest.Saved saved -> of(saved.origin());
            case Guest.Image image -> image.surroundings().relay();
            default -> null;
        };
    }

    /** Whether nothing is shared. */
    public boolean isEmpty() {
        return sockets.isEmpty() && ports == null;
    }

    /** Names the first thing that ties the VM to its host. */
    public String tie() {
        if (!sockets.isEmpty()) {
            return "the socket " + sockets.getFirst().host();
        }
        return HOST.equals(ports) ? "the host's ports" : "the ports of another VM";
    }

    /** The agent's settings that make the VM's command wait until the sockets exist. */
    public String encoded() {
        return (sockets.isEmpty() ? "" : "ws,") + (ports == null ? "" : "wp,");
    }
}
