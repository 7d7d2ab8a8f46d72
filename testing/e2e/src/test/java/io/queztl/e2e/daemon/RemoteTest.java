package io.queztl.e2e.daemon;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.queztl.api.ForkOptions;
import io.queztl.api.Node;
import io.queztl.api.StreamRequest;
import io.queztl.api.control.Operation;
import io.queztl.api.control.VmStream;
import io.queztl.e2e.support.Loopback;
import io.queztl.e2e.support.OwnFolders;
import io.queztl.e2e.support.OwnFoldersFixture;
import io.queztl.e2e.support.Queztl;
import io.queztl.e2e.support.TinyKernel;
import io.queztl.e2e.support.Tool;
import io.queztl.e2e.support.WhenChanged;
import io.queztl.node.Nodes;
import io.queztl.store.access.RecordFolder;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** The command line of another user, through TLS with a pinned certificate. */
@Timeout(900)
@WhenChanged({"api.access", "api.rpc", "cli.access", "daemon", "node.remote"})
class RemoteTest extends OwnFoldersFixture {
    @Test
    void laptop_worksWithinItsRole() throws Exception {
        String address =
                RunningDaemon.start(RunningDaemon.command(own, "--tls"), folder)
                        .address()
                        .replace("https://", "");
        Laptop node = new Laptop(folder);
        Laptop laptop = new Laptop(Files.createDirectory(folder.resolve("laptop")));
        String pinned = address + " --fingerprint " + node.done("daemon --fingerprint");
        laptop.refused(
                14,
                "is not trusted; add the remote with the --fingerprint",
                "remote add a --token a " + address);
        laptop.refused(
                14,
                "another fingerprint",
                "remote add a --token a " + address + " --fingerprint " + "0".repeat(64));
        laptop.refused(16, "wrong token", "remote add a --token a " + pinned);
        for (String role : List.of("viewer", "operator", "admin")) {
            String token = node.done("token create %s --role %1$s --expires 1d".formatted(role));
            assertThat(laptop.run("remote add " + role + " " + pinned, token + "\n").err())
                    .contains("your role is " + role);
        }
        assertThat(laptop.done("remote ls -q")).isEqualTo("admin\noperator\nviewer");

        useAVm(laptop);
        moveSnapshots(laptop);
        stayWithinTheRoles(laptop);
        takeNames(laptop);

        // Founding a cluster keeps the tokens, and revoking one ends its streams.
        laptop.done("--remote admin cluster init --name a --address " + Loopback.subnet() + 1);
        try (VmStream stream =
                Nodes.of(laptop.home().withRemote("viewer"))
                        .open("web", new StreamRequest.Logs(null, true))) {
            laptop.done("--remote admin token revoke viewer");
            assertThatThrownBy(() ->
                            stream.copyTo(
                                    OutputStream.nullOutputStream(),
                                    OutputStream.nullOutputStream(),
                                    () -> true))
                    .isInstanceOf(IOException.class);
        }
        laptop.refused(16, "was revoked", "--remote viewer ps");
        assertThat(laptop.done("--remote admin token ls -q")).isEqualTo("admin\noperator");
        assertThat(laptop.done("--remote admin audit"))
                .containsPattern("operator +127.0.0.1 +done +vm.run +web")
                .containsPattern("viewer .* refused +vm.stop +web")
                .containsPattern("owner.* socket +done +access.createToken +admin");
        restoreTheTokens(laptop);
        assertThat(laptop.folder().resolve("queztl").toFile().list()).containsExactly("remotes");
    }

    private static void useAVm(Laptop laptop) throws Exception {
        laptop.done("--remote operator volume create data --disk --size 32M");
        laptop.done("--remote operator run -d -t --name web -m 128M");
        laptop.done("--remote operator update web --add-volume data:/data");
        assertThat(
                        laptop.run(
                                "--remote operator shell web",
                                "echo hello | tee /dev/console; exit 3\n"))
                .isEqualTo(new Queztl.Result(3, "hello\n", ""));
        byte[] content = new byte[3 << 20];
        new Random(1).nextBytes(content);
        Path file = Files.write(laptop.folder().resolve("file"), content);
        laptop.done("--remote operator cp " + file + " web:/data");
        laptop.done("--remote operator cp web:/data/file " + file + ".back");
        assertThat(Path.of(file + ".back")).hasBinaryContent(content);
        assertThat(laptop.done("--remote viewer logs web")).isNotEmpty();
        ProcessBuilder launcher =
                new OwnFolders(laptop.folder()).builder("exec", "web", "ls", "/data");
        launcher.environment().put("QUEZTL_REMOTE", "operator");
        assertThat(Tool.run(launcher)).contains("file");
    }

    private void moveSnapshots(Laptop laptop) throws Exception {
        Path archive = laptop.folder().resolve("archive");
        laptop.done("--remote operator snapshot web saved");
        laptop.done("--remote operator snapshot export saved " + archive);
        laptop.done("--remote operator snapshot import " + archive + " copy");
        laptop.done("--remote operator restore -d --name second copy");
        assertThat(laptop.done("--remote operator exec second ls /data")).contains("file");
        laptop.done("--remote operator rm -f second");

        Files.delete(archive);
        laptop.done(
                "--remote admin run -d --name tied -m 16M --kernel "
                        + TinyKernel.HALT.write(folder));
        laptop.done("--remote admin snapshot tied tied");
        laptop.done("--remote admin rm -f tied");
        laptop.done("--remote admin snapshot export tied " + archive);
        for (String line :
                List.of(
                        "snapshot import " + archive,
                        "snapshot export tied -",
                        "restore -d tied")) {
            laptop.refused(16, "only an admin", "--remote operator " + line);
        }
        laptop.refused(16, "needs the role operator", "--remote viewer snapshot import " + archive);
    }

    private void stayWithinTheRoles(Laptop laptop) {
        for (String line :
                List.of(
                        "ps",
                        "inspect web",
                        "stats web",
                        "images",
                        "volume ls",
                        "network ls",
                        "snapshot ls")) {
            laptop.done("--remote viewer " + line);
        }
        for (String line :
                List.of(
                        "stop web",
                        "exec web true",
                        "pause web",
                        "fork web",
                        "run -d",
                        "volume create a")) {
            laptop.refused(16, "needs the role operator", "--remote viewer " + line);
        }
        for (String line :
                List.of(
                        "token ls",
                        "token create a --role admin",
                        "audit",
                        "cluster token",
                        "cluster shutdown",
                        "backup create web --to " + folder,
                        "run -d -v " + folder + ":/a")) {
            laptop.refused(16, "admin", "--remote operator " + line);
        }
        Node operator = Nodes.of(laptop.home().withRemote("operator"));
        assertThatThrownBy(() -> operator.call("web", new Operation.DiskCopy(0, folder + "/copy")))
                .hasMessageContaining("needs the role admin");
        assertThatThrownBy(() -> operator.volumes().createOnFolder("a", Map.of(), folder))
                .hasMessageContaining("needs the role admin");
        laptop.refused(2, "does not work on a remote", "--remote admin prune");
        laptop.refused(2, "add -d", "--remote admin run");
        laptop.refused(11, "no remote 'other'", "--remote other volume ls");
    }

    /** No new or renamed VM of an operator's takes the place of one that only an admin changes. */
    private void takeNames(Laptop laptop) throws Exception {
        String tiny = " -m 16M --kernel " + TinyKernel.HALT.write(folder);
        laptop.done(
                "--remote admin run -d --name web-1 --label %s=web".formatted(ForkOptions.LABEL)
                        + tiny);
        laptop.done("--remote admin stop --force web-1");
        Node admin = Nodes.of(laptop.home().withRemote("admin"));
        String id = admin.resolve("web-1").persistentId();
        String prefix = id.substring(0, 12);
        for (String line :
                List.of(
                        "run -d --name web-1",
                        "run -d --rm --name web-1",
                        "restore -d --name web-1 saved",
                        "restore -d --rm --name web-1 saved",
                        "fork web",
                        "run -d --name " + prefix,
                        "rename web " + prefix)) {
            laptop.refused(
                    16, "only an admin can displace VM 'web-1'", "--remote operator " + line);
        }
        assertThat(admin.resolve(id).name()).isEqualTo("web-1");

        // Where it is allowed, the log shows it.
        new Laptop(folder).done("run -d --name web-1" + tiny);
        laptop.done("--remote admin stop --force web-1");
        laptop.done("--remote admin run -d --name web-1" + tiny);
        laptop.done("--remote admin rm -f web-1 web-1-1 web-1-2");
        assertThat(laptop.done("--remote admin audit"))
                .containsPattern("owner.* command +done +vm.displace +web-1 -> web-1-1")
                .containsPattern("admin .* done +vm.displace +web-1 -> web-1-2");
    }

    /** A new cluster gets the tokens from the old one's backup. */
    private void restoreTheTokens(Laptop laptop) throws Exception {
        Laptop node = new Laptop(folder);
        laptop.done("--remote admin rm -f web");
        await("the tokens' move into the cluster")
                .until(() -> RecordFolder.tokens(node.home()).keys().isEmpty());
        Path place = folder.resolve("backups");
        String backup = laptop.done("--remote admin backup create --cluster --to " + place);
        node.done("cluster leave --force");
        node.done("cluster init --name b --address " + Loopback.subnet() + 1);
        laptop.refused(16, "wrong token", "--remote admin ps");
        node.done("backup restore " + backup + " --from " + place);
        laptop.refused(16, "was revoked", "--remote viewer ps");
        Queztl.Result drain = laptop.run("--remote admin cluster drain b", "");
        assertThat(drain.err()).contains("warning: volume 'data' stays on b");
        assertThat(drain.status()).isEqualTo(12);
    }
}
