package io.queztl.testkit.oracle;

import io.queztl.testkit.Prerequisites;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/**
 * The schema of Docker's Engine API: {@code swagger.yaml} of the Debian package {@code
 * golang-github-docker-docker-dev}, which is downloaded and unpacked, not installed. Debian 12 has
 * version 1.41 of the API and Debian 13 has 1.45. {@code QUEZTL_DOCKER_SCHEMA} names another file.
 */
public final class DockerSchema {
    private static final String PACKAGE = "golang-github-docker-docker-dev";
    private static final String FILE =
            "./usr/share/gocode/src/github.com/docker/docker/api/swagger.yaml";
    private static final Path FOLDER = Path.of("target", "docker-schema").toAbsolutePath();

    private final List<String> lines;

    private DockerSchema(List<String> lines) {
        this.lines = lines;
    }

    /** Reads the schema; the test needs apt and {@code python3-yaml}. */
    public static DockerSchema load() throws IOException, InterruptedException {
        String named = System.getenv("QUEZTL_DOCKER_SCHEMA");
        Process python =
                new ProcessBuilder("/usr/bin/python3", "-", named == null ? download() : named)
                        .redirectError(ProcessBuilder.Redirect.INHERIT)
                        .start();
        try (InputStream script = DockerSchema.class.getResourceAsStream("docker-schema.py");
                OutputStream in = python.getOutputStream()) {
            Objects.requireNonNull(script).transferTo(in);
        }
        String out = new String(python.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        Prerequisites.require(python.waitFor() == 0, "python3-yaml, to read Docker's schema");
        return new DockerSchema(out.lines().toList());
    }

    private static String download() throws IOException, InterruptedException {
        Path file = FOLDER.resolve("swagger.yaml");
        if (!Files.exists(file)) {
            Files.createDirectories(FOLDER);
            String script =
                    "apt-get download $0 && dpkg-deb --fsys-tarfile $0*.deb | tar -xO $1 >part"
                            + " && mv part swagger.yaml";
            int status =
                    new ProcessBuilder("sh", "-c", script, PACKAGE, FILE)
                            .directory(FOLDER.toFile())
                            .redirectErrorStream(true)
                            .redirectOutput(FOLDER.resolve("log").toFile())
                            .start()
                            .waitFor();
            Prerequisites.require(status == 0, "apt-get download " + PACKAGE);
        }
        return file.toString();
    }

    /**
     * The query parameters ({@code ?name}) and the fields of the body that a route takes.
     *
     * @param route such as {@code POST /containers/create}
     * @return paths such as {@code HostConfig.Mounts.Type}; arrays add nothing, and {@code *} is
     *     any key
     */
    public List<String> request(String route) {
        return fields(route + "\trequest\t");
    }

    /**
     * Returns the fields of a route's response with status 200, in the notation used for requests.
     */
    public List<String> response(String route) {
        return fields(route + "\tresponse\t");
    }

    /**
     * Returns the types of the values in a response.
     *
     * @return by paths such as {@code [].Labels.*}; that of the whole response is empty
     */
    public Map<String, String> types(String route, int status) {
        Map<String, String> types = new HashMap<>();
        for (String field : fields(route + "\t" + status + "\t")) {
            int space = field.lastIndexOf(' ');
            types.put(field.substring(0, space), field.substring(space + 1));
        }
        return types;
    }

    private List<String> fields(String prefix) {
        return lines.stream()
                .filter(line -> line.startsWith(prefix))
                .map(line -> line.substring(prefix.length()))
                .toList();
    }
}
