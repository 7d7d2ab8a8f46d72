package io.queztl.guests.stock;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.api.spec.CloudInit;
import io.queztl.api.spec.FirstBoot;
import io.queztl.base.json.Json;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.assertj.core.api.InstanceOfAssertFactories;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class CloudSeedTest {
    private static final String KEY = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIKvH0q8C9o1Jw5 me";

    private static Map<?, ?> read(CloudSeed seed, String file) throws Exception {
        byte[] bytes = Objects.requireNonNull(seed.files().get(file));
        String text = new String(bytes, StandardCharsets.UTF_8);
        if (!file.equals("meta-data")) {
            assertThat(text).startsWith("#cloud-config\n");
            text = text.substring(text.indexOf('\n'));
        }
        return (Map<?, ?>) Objects.requireNonNull(Json.parse(text));
    }

    private static CloudSeed seed(
            @Nullable String user, @Nullable String host, List<String> commands) {
        return new CloudSeed(new FirstBoot(List.of(KEY), host), user, commands, new byte[0]);
    }

    @Test
    void userKeysNameAndCommands_arePassedOn() throws Exception {
        String hostile = "echo \"a: b\" 'c' \u00e4 # \\ \n- x\t${y} *&!%@`";
        CloudSeed seed = seed("me", "box", List.of("date", hostile));
        Map<?, ?> data = read(seed, "user-data");
        assertThat(data.get("users"))
                .asInstanceOf(InstanceOfAssertFactories.list(Map.class))
                .singleElement(InstanceOfAssertFactories.map(String.class, Object.class))
                .containsEntry("name", "me")
                .containsEntry("ssh_authorized_keys", List.of(KEY));
        assertThat(data.get("runcmd"))
                .asInstanceOf(InstanceOfAssertFactories.LIST)
                .hasSize(3)
                .endsWith(List.of("sh", "-c", "date"), List.of("sh", "-c", hostile));
        assertThat(read(seed, "meta-data").get("local-hostname")).isEqualTo("box");
        assertThat(read(seed, "vendor-data").get("manage_etc_hosts")).isEqualTo("localhost");
    }

    @Test
    void withoutUser_keysAreForTheImagesOwn() throws Exception {
        Map<?, ?> data = read(seed(null, null, List.of()), "user-data");
        assertThat(data.get("ssh_authorized_keys")).isEqualTo(List.of(KEY));
        assertThat(data.containsKey("users")).isFalse();
        assertThat(read(seed(null, null, List.of()), "meta-data").containsKey("local-hostname"))
                .isFalse();
    }

    @Test
    void instance_isAnotherWithOtherOptionsOnly() throws Exception {
        Object id = read(seed("me", "box", List.of()), "meta-data").get("instance-id");
        assertThat(read(seed("me", "box", List.of()), "meta-data").get("instance-id"))
                .isEqualTo(id);
        assertThat(read(seed("me", "box2", List.of()), "meta-data").get("instance-id"))
                .isNotEqualTo(id);
        assertThat(read(seed("you", "box", List.of()), "meta-data").get("instance-id"))
                .isNotEqualTo(id);
    }

    /** Disks that were set up by older versions are not set up again. */
    @Test
    void instance_isThatOfOlderVersions() throws Exception {
        assertThat(read(seed("me", "box", List.of("date")), "meta-data").get("instance-id"))
                .isEqualTo("queztl-2b342af303d111f6");
    }

    /**
     * The script that follows the making of the account, with other files in place of the guest's.
     */
    @Test
    void accountWithoutBashAndSudo_getsWhatThereIs(@TempDir Path folder) throws Exception {
        List<?> commands = (List<?>) read(seed("me", null, List.of()), "user-data").get("runcmd");
        String script = (String) ((List<?>) Objects.requireNonNull(commands).getFirst()).get(2);
        Path bin = Files.createDirectories(folder.resolve("bin"));
        for (String tool : List.of("sed", "doas")) {
            Files.createSymbolicLink(bin.resolve(tool), Path.of("/bin/sed"));
        }
        Path etc = folder.resolve("etc");
        Files.createDirectories(etc.resolve("doas.d"));
        Files.writeString(
                etc.resolve("passwd"), "root:x:0:0::/root:/bin/ash\nme:x:1:1::/h:/bin/bash\n");
        ProcessBuilder builder =
                new ProcessBuilder(
                        "/bin/sh",
                        "-c",
                        script.replace("/etc/", etc + "/")
                                .replace("-x /bin/bash", "-x " + bin + "/bash"));
        builder.environment().put("PATH", bin.toString());
        assertThat(builder.inheritIO().start().waitFor()).isZero();
        assertThat(etc.resolve("passwd"))
                .hasContent("root:x:0:0::/root:/bin/ash\nme:x:1:1::/h:/bin/sh\n");
        assertThat(etc.resolve("doas.d/me.conf")).hasContent("permit nopass me\n");
    }

    @Test
    void userDataThatCloudInitIgnores_areToldApart() {
        for (String known :
                List.of(
                        "#cloud-config\na: b",
                        "\n\n#cloud-config-archive\n",
                        "#Cloud-Config\n",
                        "\ufeff#cloud-config\n",
                        "#!/bin/sh\n",
                        "#include\nhttps://x",
                        "## template: jinja\n#cloud-config\n",
                        "Content-Type: multipart/mixed\nMIME-Version: 1.0\n",
                        "\u001f\u008b")) {
            byte[] bytes =
                    known.getBytes(
                            known.startsWith("\u001f")
                                    ? StandardCharsets.ISO_8859_1
                                    : StandardCharsets.UTF_8);
            assertThat(CloudSeed.isUserData(bytes)).as(known).isTrue();
        }
        for (String other : List.of("", "runcmd:\n  - a", "# mine\n#cloud-config\n", "{}")) {
            assertThat(CloudSeed.isUserData(other.getBytes(StandardCharsets.UTF_8)))
                    .as(other)
                    .isFalse();
        }
    }

    @Test
    void usersOwnData_isPassedOnAsItIs() {
        byte[] own = "#!/bin/sh\necho hello\n".getBytes(StandardCharsets.UTF_8);
        CloudSeed seed = new CloudSeed(new FirstBoot(List.of(), "box"), null, List.of(), own);
        assertThat(seed.files().get("user-data")).isEqualTo(own);
        byte[] marked = "\ufeff#cloud-config\n".getBytes(StandardCharsets.UTF_8);
        seed = new CloudSeed(new FirstBoot(List.of(), null), null, List.of(), marked);
        assertThat(seed.files().get("user-data")).asString().isEqualTo("#cloud-config\n");
    }

    @Test
    void namesOfUsers_areWhatLinuxTakes() {
        assertThat(List.of("me", "_x-1", "a".repeat(32))).allMatch(CloudInit::isUserName);
        assertThat(List.of("", "Me", "1a", "a b", "a:b", "a\n", "-a", "a".repeat(33)))
                .noneMatch(CloudInit::isUserName);
    }

    @Test
    void userWithoutKeys_getsNoEmptyList() {
        CloudSeed seed =
                new CloudSeed(new FirstBoot(List.of(), null), "me", List.of(), new byte[0]);
        assertThat(seed.files().get("user-data")).asString().doesNotContain("ssh_authorized_keys");
    }
}
