package io.queztl.vmm.config;

import io.queztl.devices.screen.Area;
import io.queztl.devices.virtio.gpu.VirtioGpu;
import java.util.List;
import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * A screen with a keyboard and a tablet.
 *
 * @param viewer how the user means to see it
 * @param width that the guest is asked for at the start, in pixels
 * @param height likewise
 * @param port of 127.0.0.1 for VNC viewers, 0 for any; null for a private Unix socket
 */
public record DisplayConfig(Viewer viewer, int width, int height, @Nullable Integer port)
        implements DeviceConfig {
    /** The syntax of {@link #parse}. */
    public static final String SYNTAX = "web|vnc|none[,size=WxH][,port=N]";

    /** The width if nothing is said. */
    public static final int DEFAULT_WIDTH = 1280;

    /** The height if nothing is said. */
    public static final int DEFAULT_HEIGHT = 800;

    private static final int MAX_PORT = 0xffff;
    private static final Pattern SIZE = Pattern.compile("size=(\\d{1,5})x(\\d{1,5})");

    /** How a screen is offered. The web console and screenshots work with each of these. */
    public enum Viewer {
        /** {@code queztl run} prints the screen's address in the web console. */
        WEB,
        /** The VM listens for VNC viewers. */
        VNC,
        /** Nothing listens, and no address is printed. */
        NONE
    }

    /** Checks size and port. */
    public DisplayConfig {
        Area least = VirtioGpu.SMALLEST;
        Area most = VirtioGpu.LARGEST;
        if (!least.isWithin(width, height)
                || !Area.of(width, height).isWithin(most.width(), most.height())) {
            throw invalid(
                    "a screen has %dx%d to %dx%d pixels, not %dx%d; choose another size."
                            .formatted(
                                    least.width(),
                                    least.height(),
                                    most.width(),
                                    most.height(),
                                    width,
                                    height));
        }
        if (port != null && viewer != Viewer.VNC) {
            throw invalid(
                    "only a display for VNC has a port; use --display vnc,port=%d."
                            .formatted(port));
        }
        if (port != null && (port < 0 || port > MAX_PORT)) {
            throw invalid("the port for VNC must be 0 to %d, not %d.".formatted(MAX_PORT, port));
        }
    }

    /** Returns one of the default size, without a port. */
    public static DisplayConfig of(Viewer viewer) {
        return new DisplayConfig(viewer, DEFAULT_WIDTH, DEFAULT_HEIGHT, null);
    }

    /**
     * Reads the {@link #SYNTAX}.
     *
     * @throws VmException if it is written differently
     */
    public static DisplayConfig parse(String text) {
        List<String> parts = List.of(text.split(",", -1));
        if (!parts.getFirst().matches("web|vnc|none")) {
            throw malformed(text);
        }
        int width = DEFAULT_WIDTH;
        int height = DEFAULT_HEIGHT;
        Integer port = null;
        for (String part : parts.subList(1, parts.size())) {
            Matcher size = SIZE.matcher(part);
            if (size.matches()) {
                width = Integer.parseInt(size.group(1));
                height = Integer.parseInt(size.group(2));
            } else if (part.matches("port=\\d{1,6}")) {
                port = Integer.valueOf(part.substring("port=".length()));
            } else {
                throw malformed(text);
            }
        }
        return new DisplayConfig(
                Viewer.valueOf(parts.getFirst().toUpperCase(Locale.ROOT)), width, height, port);
    }

    /** Returns a copy that leaves its port, if it has one, to the host's choice. */
    public DisplayConfig anyPort() {
        return port == null ? this : new DisplayConfig(viewer, width, height, 0);
    }

    private static VmException malformed(String text) {
        return invalid("--display takes %s, not '%s'.".formatted(SYNTAX, text));
    }

    private static VmException invalid(String message) {
        return new VmException(VmException.Code.CONFIGURATION, message);
    }
}
