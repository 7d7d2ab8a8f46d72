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
import java.time.Duration;
import java.util.Base64;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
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
        ImageReference name = ImageReference.parse(image);
        return RegistryLogin.stored(name.registry(), name.repository(), new Home(environment));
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
        assertThat(login(image).basic().reveal()).isEqualTo(ME);
        assertThat(login("somewhere.example/else/b").isEmpty()).isTrue();
    }

    @Test
    void filesOfPodman_areRead_theNamedOneAlone() throws Exception {
        write("run/containers/auth.json", auths("r.example", ME));
        environment.put("XDG_RUNTIME_DIR", folder.resolve("run").toString());
        assertThat(login("r.example/a").basic().reveal()).isEqualTo(ME);
        write("own.json", auths("r.example", encoded("other:one")));
        environment.put("REGISTRY_AUTH_FILE", folder.resolve("own.json").toString());
        assertThat(login("r.example/a").basic().reveal()).isEqualTo(encoded("other:one"));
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
        helper("none", "echo credentials not found in native keychain; exit 1\n");
        write(
                ".docker/config.json",
                """
                {"credsStore":"all","credHelpers":{"r.example":"one","n.example":"none",
                "g.example":"gone","x.example":"../../x"},
                "auths":{"n.example":{"auth":"%s"},"r.example":{}}}\
                """
                        .formatted(ME));
        assertThat(login("other.example/a").basic().reveal())
                .isEqualTo(encoded("me:for-other.example"));
        assertThat(login("alpine").basic().reveal())
                .isEqualTo(encoded("me:for-https://index.docker.io/v1/"));
        assertThat(login("r.example/a").identityToken().reveal()).isEqualTo("id-r.example");
        assertThat(login("n.example/a").basic().reveal()).isEqualTo(ME);
        assertThat(login("n.example/a").trouble()).isEmpty();
        assertThat(login("r.example/a") + " " + login("n.example/a")).doesNotContain("id-r", ME);
        assertThat(login("g.example/a").trouble())
                .isEqualTo("the login is stored in docker-credential-gone, which is not installed");
        assertThat(login("x.example/a").trouble()).endsWith("is not installed");
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            textBlock =
                    """
                    echo session expired; exit 1 | failed with status 1: session expired
                    printf 'a\\033b\\nc' >&2; exit 3 | failed with status 3: a?b c
                    echo '{"Secret":"hunter2"}'; exit 1 | failed with status 1
                    echo hunter2; echo locked >&2 | printed no login in JSON: locked
                    echo '["hunter2"]' | printed no login in JSON
                    exit 0 | printed no login in JSON
                    exec yes hunter | hunter hunter
                    """)
    void failingHelper_isQuoted_withoutItsSecret(String script, String trouble) throws Exception {
        helper("bad", script + "\n");
        write(".docker/config.json", "{\"credsStore\":\"bad\"}");
        assertThat(login("r.example/a").trouble())
                .contains("docker-credential-bad", trouble)
                .doesNotContain("hunter2")
                .hasSizeLessThan(700);
    }

    @Test
    void hangingHelper_isEnded() throws Exception {
        helper("slow", "sleep 600\necho late\n");
        RegistryLogin login =
                new CredentialHelper("slow", new Home(environment), Duration.ofSeconds(1)).get("r");
        assertThat(login.trouble()).endsWith("which did not answer in 1 s");
    }

    @Test
    void failingHelper_isAWarningForAPublicImage_andPartOfAnyRefusal() throws Exception {
        helper("bad", "echo session expired; exit 1\n");
        write(".docker/config.json", "{\"credsStore\":\"bad\"}");
        environment.put("HOME", folder.toString());
        Home home = new Home(environment);
        try (FakeRegistry registry = new FakeRegistry(true)) {
            FakeImages images = new FakeImages(registry);
            images.publish("", GZIP, tar("x", "y"));
            List<String> lines = new CopyOnWriteArrayList<>();
            ImageStore store = new ImageStore(new CacheFolder(folder), home, lines::add);
            assertThat(store.pull(images.name()).disk()).isRegularFile();
            assertThat(lines)
                    .filteredOn(line -> line.contains("session expired"))
                    .singleElement()
                    .asString()
                    .startsWith("warning: using " + registry.host() + " anonymously");

            ImageReference hidden = ImageReference.parse(registry.host() + "/private:1");
            assertThatThrownBy(() -> store.pull(hidden)).hasMessageContaining("session expired");
            assertThatThrownBy(() -> store.as(RegistryLogin.failed("no agent")).pull(hidden))
                    .hasMessageContaining("no agent");
            try (RegistryPush push =
                    new RegistryPush(hidden, home, null, RetryPolicy.DEFAULT, _ -> {})) {
                assertThatThrownBy(() -> push.manifest("1", "a/b", new byte[1]))
                        .hasMessageContaining("session expired");
            }
        }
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
