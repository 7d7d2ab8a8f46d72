package io.queztl.guests.distro;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.queztl.api.spec.CloudInit;
import io.queztl.api.spec.FirstBoot;
import io.queztl.api.spec.Guest;
import io.queztl.base.process.ByteText;
import io.queztl.base.process.ShellText;
import io.queztl.guests.Resource;
import io.queztl.guests.debian.DebianImage;
import io.queztl.guests.stock.CloudSeed;
import io.queztl.guests.stock.StockInitramfs;
import io.queztl.linux.Terminal;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Prepares a distribution's guest in two steps. The seed installs the agent and the script {@code
 * start}. That script later receives the settings, which hold all that a cached guest must not have
 * seen: keys, host name, shared folders and terminal.
 */
public final class DistroSeed {
    /** The shell line that stores the {@link #settings}, from standard input. */
    public static final String RECEIVER = "exec cat >/run/queztl/settings";

    private static final String OWN = "/usr/local/lib/queztl/";

    /** A boot hook in the vendor data runs whatever the user data says. */
    private static final String HOOK =
            """
            #cloud-boothook
            #!/bin/sh
            put() {
                mkdir -p "${2%/*}" && base64 -d >"$2.new" && chmod "$1" "$2.new" && mv "$2.new" "$2"
            }
            # Its prompt would ask for a password that does not exist.
            [ ! -d /run/systemd/system ] || systemctl stop --no-block serial-getty@ttyS0.service
            """;

    private DistroSeed() {}

    /** Returns the seed of a guest. */
    public static CloudSeed of(Guest.Distro guest) {
        CloudInit own = guest.cloudInit();
        FirstBoot generic = new FirstBoot(List.of(), Distro.named(guest.name()).publisher().name());
        byte[] userData = ByteText.bytes(Objects.requireNonNullElse(own.userData(), ""));
        try {
            return new CloudSeed(generic, own.user(), own.commands(), userData, hook());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static String hook() throws IOException {
        return HOOK
                + put("755", OWN + "agent", StockInitramfs.agent())
                + put("644", OWN + "shares", StockInitramfs.shares())
                + put("755", OWN + "login", resource("login"))
                + put("644", OWN + "queztl-login@.service", resource("login.service"))
                + put(
                        "644",
                        OWN + "queztl-agent.service",
                        Resource.read(DebianImage.class, "agent.service"))
                + put("644", "/etc/cloud/cloud.cfg.d/80_queztl.cfg", resource("cloud.cfg"))
                + put("755", "/var/lib/cloud/scripts/per-boot/00-queztl", resource("start"));
    }

    private static byte[] resource(String name) throws IOException {
        return Resource.read(DistroSeed.class, name);
    }

    private static String put(String mode, String path, byte[] content) {
        String text = Base64.getMimeEncoder(76, new byte[] {'\n'}).encodeToString(content);
        return "put %s %s <<'_'\n%s\n_\n".formatted(mode, path, text);
    }

    /**
     * Returns the settings of one run, as shell variables.
     *
     * @param shares the lines for the script {@code shares}
     * @param consoles the guest's terminals on which its user is logged in
     * @param terminal the size of the serial console, or null
     * @param restored whether the guest is a cached one, which needs its own host keys
     */
    public static byte[] settings(
            Guest.Distro guest,
            String shares,
            List<String> consoles,
            Terminal.@Nullable Size terminal,
            boolean restored) {
        CloudInit own = guest.cloudInit();
        StringBuilder text = new StringBuilder();
        Map.of(
                        "LOGIN",
                        Objects.requireNonNullElse(
                                own.user(), Distro.named(guest.name()).publisher().name()),
                        "KEYS",
                        String.join("\n", own.firstBoot().keys()),
                        "HOST_NAME",
                        Objects.requireNonNullElse(own.firstBoot().hostName(), ""),
                        "SHARES",
                        shares,
                        "CONSOLES",
                        String.join(" ", consoles),
                        "SIZE",
                        terminal == null ? "" : terminal.rows() + " " + terminal.columns(),
                        "RESTORED",
                        restored ? "1" : "")
                .forEach((name, value) -> text.append(name + "=" + ShellText.quoted(value) + "\n"));
        return text.toString().getBytes(UTF_8);
    }
}
