package io.queztl.e2e.images;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.sun.net.httpserver.HttpServer;
import io.queztl.e2e.support.ExampleImages;
import io.queztl.e2e.support.Launcher;
import io.queztl.e2e.support.OwnFolders;
import io.queztl.e2e.support.Queztl;
import io.queztl.e2e.support.Tool;
import io.queztl.limits.Ports;
import io.queztl.testkit.Prerequisites;
import java.io.IOException;
import java.net.ConnectException;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The package with Debian's {@code docker-registry}: a private authority, a login, a mirror. */
class CompanyRegistryTest {
    /** The client's key is in SEC 1, as in many instructions for Docker. */
    private static final String CERTIFICATES =
            """
            new='openssl req -x509 -nodes -days 2'
            $new -newkey rsa:2048 -subj /CN=authority -keyout ca.key -out ca.crt
            new="$new -CA ca.crt -CAkey ca.key -addext basicConstraints=CA:FALSE"
            $new -newkey rsa:2048 -subj /CN=registry -addext subjectAltName=IP:127.0.0.1 -keyout tls.key -out tls.crt
            openssl ecparam -name prime256v1 -genkey -out client.key
            $new -key client.key -subj /CN=client -out client.cert
            perl -e 'print "a:", crypt("b", q($2a$04$......................)), "\\n"' >htpasswd
            mkdir authorities && cp ca.crt authorities
            """;

    @TempDir Path folder = Path.of("");
    private final List<Process> registries = new ArrayList<>();
    private final Map<String, String> environment = new HashMap<>();
    private OwnFolders own;

    @AfterEach
    void stop() {
        registries.forEach(each -> each.destroyForcibly().onExit().join());
    }

    /** Starts a registry with TLS, and returns its name; all have the same storage. */
    private String registry(String settings) throws Exception {
        int port = Ports.reserve();
        Path file =
                Files.writeString(
                        folder.resolve(port + ".yml"),
                        """
                        version: 0.1
                        storage: {filesystem: {rootdirectory: %s}}
                        http:
                          addr: 127.0.0.1:%d
                          tls:
                            certificate: tls.crt
                            key: tls.key
                        %s
                        """
                                .formatted(folder.resolve("storage"), port, settings));
        Path log = folder.resolve(port + ".log");
        Process process =
                new ProcessBuilder("docker-registry", "serve", file.toString())
                        .directory(folder.toFile())
                        .redirectErrorStream(true)
                        .redirectOutput(log.toFile())
                        .start();
        registries.add(process);
        await("the registry's start")
                .failFast("see " + log, () -> !process.isAlive())
                .ignoreException(ConnectException.class)
                .untilAsserted(() -> new Socket(InetAddress.getLoopbackAddress(), port).close());
        return "127.0.0.1:" + port;
    }

    private Queztl.Result run(String... arguments) throws Exception {
        ProcessBuilder builder = own.builder(arguments);
        builder.environment()
                .keySet()
                .removeIf(name -> name.matches("(?i).*_proxy|REGISTRY_AUTH_FILE"));
        builder.environment().put("DOCKER_CONFIG", folder.toString());
        builder.environment().put("XDG_CACHE_HOME", folder.resolve("cache").toString());
        // A request for Docker Hub ends at a closed port.
        builder.environment().put("https_proxy", "http://127.0.0.1:" + Ports.reserve());
        builder.environment().putAll(environment);
        return Tool.result(builder);
    }

    private void done(String... arguments) throws Exception {
        Queztl.Result result = run(arguments);
        assertThat(result.status()).as(result.toString()).isZero();
    }

    private String refused(String... arguments) throws Exception {
        Queztl.Result result = run(arguments);
        assertThat(result.status()).as(result.toString()).isNotZero();
        return result.err();
    }

    private void install(String file, String registry) throws IOException {
        Path place = Files.createDirectories(folder.resolve("certs.d/" + registry));
        Files.copy(folder.resolve(file), place.resolve(file));
    }

    @Test
    void privateRegistry_takesAndServesImages() throws Exception {
        for (String tool : List.of("docker-registry", "openssl", "perl")) {
            Prerequisites.require(Files.exists(Tool.find(tool)), tool + " is not installed");
        }
        Tool.run(new ProcessBuilder("sh", "-ec", CERTIFICATES).directory(folder.toFile()));
        own = new OwnFolders(folder, Launcher.ofPackage().command(List.of()));
        String withLogin = registry("auth: {htpasswd: {realm: company, path: htpasswd}}");
        String mutual = registry("    clientcas: [ca.crt]");
        String name = withLogin + "/library/app:1";
        HttpServer source = ExampleImages.serve(Path.of("/bin/busybox"));
        try {
            String example = "127.0.0.1:%d/example:1".formatted(source.getAddress().getPort());
            done("image", "pull", example);
            done("image", "tag", example, name);
        } finally {
            source.stop(0);
        }

        assertThat(refused("image", "push", name))
                .contains(folder + "/certs.d/" + withLogin + "/ca.crt");
        install("ca.crt", withLogin);
        assertThat(refused("image", "push", name)).contains("docker login " + withLogin);
        Files.writeString(
                folder.resolve("config.json"),
                "{\"auths\":{\"%s\":{\"auth\":\"YTpi\"}}}".formatted(withLogin));
        done("image", "push", name);

        Files.writeString(
                folder.resolve("daemon.json"),
                "{\"registry-mirrors\":[\"https://%s\"]}".formatted(withLogin));
        done("image", "pull", "app:1");

        environment.put("SSL_CERT_DIR", folder.resolve("authorities").toString());
        assertThat(refused("image", "pull", mutual + "/library/app:1"))
                .contains(folder + "/certs.d/" + mutual + "/client.cert");
        install("client.cert", mutual);
        install("client.key", mutual);
        done("image", "pull", mutual + "/library/app:1");
    }
}
