package io.queztl.daemon;

import java.io.IOException;
import java.io.InputStream;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/** The web console: static files that need no token, and can do nothing without one. */
final class WebFiles {
    static final String TEXT = "text/plain;charset=utf-8";

    private static final Map<String, String> TYPES =
            Map.of(
                    "html", "text/html;charset=utf-8",
                    "css", "text/css;charset=utf-8",
                    "js", "text/javascript;charset=utf-8",
                    "mjs", "text/javascript;charset=utf-8",
                    "png", "image/png",
                    "svg", "image/svg+xml");

    private static final List<String> FILES =
            List.of(
                    "actions.js",
                    "api.js",
                    "app.js",
                    "audit.js",
                    "backups.js",
                    "chart.js",
                    "create.js",
                    "details.js",
                    "devices.js",
                    "form.js",
                    "groups.js",
                    "host.js",
                    "icon.svg",
                    "icons.svg",
                    "images.js",
                    "list.js",
                    "machine.js",
                    "machines.js",
                    "migration.js",
                    "networks.js",
                    "nodes.js",
                    "novnc/rfb.mjs",
                    "output.js",
                    "page.js",
                    "restore.js",
                    "roles.js",
                    "schedules.js",
                    "screen.js",
                    "snapshots.js",
                    "style.css",
                    "tasks.js",
                    "terminal.js",
                    "tokens.js",
                    "volumes.js",
                    "wording.js",
                    "xterm/addon-fit.mjs",
                    "xterm/xterm.css",
                    "xterm/xterm.mjs");

    /** One copy of each file, however many clients are receiving it. */
    private static final Map<String, byte[]> LOADED = new ConcurrentHashMap<>();

    private WebFiles() {}

    static void addTo(Router router) {
        router.addOpen("/", exchange -> serve(exchange, "index.html"));
        for (String file : FILES) {
            router.addOpen("/" + file, exchange -> serve(exchange, file));
        }
    }

    /** The bytes of a resource of this package, which the caller must not change. */
    static byte[] resource(String name) throws IOException {
        byte[] bytes = LOADED.get(name);
        if (bytes == null) {
            try (InputStream in = WebFiles.class.getResourceAsStream(name)) {
                if (in == null) {
                    throw new IOException(name + " is missing");
                }
                bytes = in.readAllBytes();
            }
            LOADED.put(name, bytes);
        }
        return bytes;
    }

    private static void serve(Exchange exchange, String file) throws IOException {
        addHeaders(exchange);
        exchange.respond(200, type(file), resource("web/" + file));
    }

    /** The media type of a file, by its extension. */
    static String type(String file) {
        return TYPES.getOrDefault(file.substring(file.lastIndexOf('.') + 1), TEXT);
    }

    /** Adds the headers of every file that a browser shows. */
    static void addHeaders(Exchange exchange) {
        // No resources from other origins, and no framing. The terminal needs inline styles.
        exchange.header(
                "Content-Security-Policy",
                "default-src 'self'; style-src 'self' 'unsafe-inline'; img-src 'self' data:;"
                        + " frame-ancestors 'none'; base-uri 'none'; form-action 'none'");
        exchange.header("Referrer-Policy", "no-referrer");
        exchange.header("Cache-Control", "no-cache");
    }
}
