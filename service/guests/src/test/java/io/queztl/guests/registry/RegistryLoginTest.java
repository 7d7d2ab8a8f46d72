package io.queztl.guests.registry;

import static io.queztl.guests.oci.FakeImages.GZIP;
import static io.queztl.guests.oci.FakeImages.tar;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.api.spec.ImageReference;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import io.queztl.guests.oci.FakeImages;
import io.queztl.guests.oci.FakeRegistry;
import io.queztl.guests.oci.ImageStore;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Base64;
import java.util.HashMap;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Where docker, podman and their helpers keep who may read a registry. */
class RegistryLoginTest {
    private static final String ME = encoded("me:secret");

    @TempDir Path folder = Path.of("");
    private final Map<String, String> environment = new HashMap<>();

    private static String encoded(String text) {
        return Base64.getEncoder().encodeToString(text.getBytes(StandardCharsets.UTF_8));
    }

    private RegistryLogin login(String image) {
        environment.putIfAbsent("HOME", folder.toString());
        return RegistryLogin.of(ImageReference.parse(image), new Home(environment));
    }

    private void write(String file, String text) throws IOException {
        Path path = folder.resolve(file);
        Files.createDirectories(path.getParent());
        Files.writeString(path, text);
    }

    private static String auths(String key, String login) {
        return "{\"auths\":{\"other.example\":{\"auth\":\"eDp5\"},\"%s\":{\"auth\":\"%s\"}}}"
                .formatted(key, login);
    }

    @ParameterizedTest
    @CsvSource({
        "r.example:5000, r.example:5000/a/b",
        "https://r.example, r.example/a/b",
        "https://r.example/, r.example/a/b",
        "r.example/v1/, r.example/a/b",
        "https://r.example/v2/, r.example/a/b",
        "r.example/a, r.example/a/b",
        "https://index.docker.io/v1/, alpine",
        "docker.io, alpine",
        "index.docker.io, me/app"
    })
    void loginsAreFoundByAnyOfTheirNames(String key, String image) throws Exception {
        write(".docker/config.json", auths(key, ME));
        assertThat(login(image).basic()).isEqualTo(ME);
        assertThat(login("somewhere.example/else/b").basic()).isNull();
    }

    @Test
    void filesOfPodman_areRead_theNamedOneAlone() throws Exception {
        write("run/containers/auth.json", auths("r.example", ME));
        environment.put("XDG_RUNTIME_DIR", folder.resolve("run").toString());
        assertThat(login("r.example/a").basic()).isEqualTo(ME);
        write("own.json", auths("r.example", encoded("other:one")));
        environment.put("REGISTRY_AUTH_FILE", folder.resolve("own.json").toString());
        assertThat(login("r.example/a").basic()).isEqualTo(encoded("other:one"));
        write("own.json", "{{");
        assertThat(login("r.example/a").trouble())
                .contains("cannot read the logins in", "own.json");
    }

    private void helper(String name, String script) throws IOException {
        write("bin/docker-credential-" + name, "#!/bin/sh\n" + script);
        Files.setPosixFilePermissions(
                folder.resolve("bin/docker-credential-" + name),
                PosixFilePermissions.fromString("rwx------"));
        environment.put("PATH", folder.resolve("bin") + ":/usr/bin:/bin");
    }

    @Test
    void helpers_areAsked() throws Exception {
        String answer = "printf '{\"Username\":\"%s\",\"Secret\":\"%s-'; cat; printf '\"}'\n";
        helper("all", "[ \"$1\" = get ] || exit 9\n" + answer.formatted("me", "for"));
        helper("one", answer.formatted("<token>", "id"));
        helper("none", "echo credentials not found; exit 1\n");
        write(
                ".docker/config.json",
                """
                {"credsStore":"all","credHelpers":{"r.example":"one","n.example":"none",
                "g.example":"gone","x.example":"../../x"},
                "auths":{"n.example":{"auth":"%s"},"r.example":{}}}\
                """
                        .formatted(ME));
        assertThat(login("other.example/a").basic()).isEqualTo(encoded("me:for-other.example"));
        assertThat(login("alpine").basic())
                .isEqualTo(encoded("me:for-https://index.docker.io/v1/"));
        assertThat(login("r.example/a").identityToken()).isEqualTo("id-r.example");
        assertThat(login("n.example/a").basic()).isEqualTo(ME);
        assertThat(login("g.example/a").trouble())
                .isEqualTo("the login is stored in docker-credential-gone, which is not installed");
        assertThat(login("x.example/a").trouble()).endsWith("is not installed");
    }

    @Test
    void identityToken_isWhatATokenIsGivenFor() throws Exception {
        try (FakeRegistry registry = new FakeRegistry(true)) {
            FakeImages images = new FakeImages(registry);
            images.publish("", GZIP, tar("x", "y"));
            // As 'az acr login' leaves it.
            write(
                    ".docker/config.json",
                    "{\"auths\":{\"%s\":{\"auth\":\"%s\",\"identitytoken\":\"a+b\"}}}"
                            .formatted(registry.host(), encoded("00000000-0000:")));
            ImageStore store =
                    new ImageStore(
                            new CacheFolder(folder.resolve("cache")),
                            new Home(Map.of("HOME", folder.toString())),
                            line -> {});
            assertThat(store.pull(images.name()).disk()).isRegularFile();
            assertThat(registry.details)
                    .filteredOn(request -> request.line().contains("/token"))
                    .isNotEmpty()
                    .allSatisfy(request -> {
                        assertThat(request.line()).startsWith("POST /token ");
                        assertThat(request.body())
                                .contains(
                                        "grant_type=refresh_token",
                                        "refresh_token=a%2Bb",
                                        "scope=x%3Ay",
                                        "service=s");
                        assertThat(request.header("authorization")).isEmpty();
                    });
        }
    }

    @Test
    void proxy_getsItsPassword_andSaysWhenItWantsOne() throws Exception {
        try (FakeRegistry proxy = new FakeRegistry(false)) {
            Map<String, String> sentences =
                    Map.of(
                            "",
                            "the proxy requires a user name and password; put them in"
                                    + " https_proxy",
                            "me:p%40ss@",
                            "the proxy refused to connect to r.invalid (HTTP status 403)");
            for (var each : sentences.entrySet()) {
                ImageStore store =
                        new ImageStore(
                                new CacheFolder(folder.resolve("cache")),
                                new Home(
                                        Map.of(
                                                "HOME",
                                                folder.toString(),
                                                "https_proxy",
                                                "http://" + each.getKey() + proxy.host())),
                                line -> {});
                assertThatThrownBy(() -> store.pull(ImageReference.parse("r.invalid/a")))
                        .hasMessageContaining(each.getValue());
            }
            assertThat(proxy.details)
                    .allMatch(request -> request.line().startsWith("CONNECT r.invalid:443"))
                    .anyMatch(request ->
                            request.header("proxy-authorization")
                                    .equals("Basic " + encoded("me:p@ss")));
        }
    }
}
