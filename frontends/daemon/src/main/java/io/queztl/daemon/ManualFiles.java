package io.queztl.daemon;

import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.net.URL;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.CodeSource;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Serves the manual's site below {@code /manual/}. It is public text, and needs no token. */
final class ManualFiles {
    /** No name begins with a dot or a slash, so the path stays in the folder. */
    private static final Pattern FILE = Pattern.compile("(\\w[\\w.-]*/){0,15}\\w[\\w.-]*");

    private static final String ABSENT =
            "This installation of Queztl has no built manual. Its pages are in the folder 'docs'; in a checkout, './dev docs' builds the site.\n";

    private ManualFiles() {}

    static void addTo(Router router) {
        router.addOpen(
                "/manual",
                exchange -> {
                    // Its pages have relative links.
                    exchange.header("Location", "manual/");
                    exchange.respond(301, WebFiles.TEXT, new byte[0]);
                });
        router.addOpen("/manual/", exchange -> serve(exchange, "index.html"));
        router.addOpen("/manual/{file*}", exchange -> serve(exchange, exchange.path("file")));
    }

    /** A package and a checkout both have {@code manual} beside {@code dist}. */
    private static @Nullable Path folder() {
        CodeSource code = ManualFiles.class.getProtectionDomain().getCodeSource();
        URL jar = code == null ? null : code.getLocation();
        if (jar == null || !jar.toString().matches("file:/.*/dist/daemon/[^/]+\\.jar")) {
            return null;
        }
        return Path.of(URI.create(jar.toString()).resolve("../../manual"));
    }

    private static void serve(Exchange exchange, String file) throws IOException, Problem {
        Path folder = folder();
        if (folder == null || !Files.isDirectory(folder)) {
            exchange.respond(404, WebFiles.TEXT, ABSENT.getBytes(StandardCharsets.UTF_8));
            return;
        }
        if (!FILE.matcher(file).matches() || !Files.isRegularFile(folder.resolve(file))) {
            throw new Problem(404, "the manual has no such page; it starts at /manual/.");
        }
        WebFiles.addHeaders(exchange);
        try (InputStream in = Files.newInputStream(folder.resolve(file))) {
            exchange.respond(WebFiles.type(file), in);
        }
    }
}
