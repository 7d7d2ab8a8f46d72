package io.queztl.e2e.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.queztl.api.cluster.GroupInfo;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.DataFolder;
import io.queztl.base.files.Home;
import io.queztl.e2e.support.OwnFolders;
import io.queztl.e2e.support.Queztl;
import io.queztl.node.LocalNode;
import io.queztl.node.Nodes;
import io.queztl.testkit.LongTest;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;

/** What a cluster of three does with a group's members, through updates and failures. */
@LongTest
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
final class GroupLifecycleTest {
    private static final int CONFLICT = ErrorCode.CONFLICT.exitStatus();

    /** Forks of one template have the same token, which the command draws when it starts. */
    private static final String SERVER =
            "[ -z \"$BAD\" ] || { echo no database; exit 3; }; cat /proc/sys/kernel/random/uuid >/token; exec httpd -f -h /";

    private @Nullable TestCluster started;
    private String image = "";

    @BeforeAll
    void startCluster() throws Exception {
        started = TestCluster.start(3);
        image = CountingVm.storeImage(cluster().home(1));
    }

    @AfterAll
    void stopCluster() {
        cluster().close();
    }

    private TestCluster cluster() {
        return Objects.requireNonNull(started);
    }

    private OwnFolders node(int number) {
        return cluster().node(number);
    }

    private GroupInfo group(int node, String name) throws Exception {
        return Nodes.of(cluster().home(node)).groups().get(name);
    }

    private void create(String name, String... options) throws Exception {
        List<String> line = new ArrayList<>(List.of("group", "create", name, "-m", "128M"));
        line.addAll(List.of(options));
        line.addAll(List.of(image, "sh", "-c", SERVER));
        assertThat(node(1).done(line.toArray(String[]::new))).isEqualTo(name + "\n");
    }

    private String in(GroupInfo.Instance member, String script) throws Exception {
        return node(1).done("exec", member.name(), "sh", "-c", script);
    }

    private void awaitReplacement(int node, String name, GroupInfo.Instance member)
            throws Exception {
        await("the replacement of " + member.name())
                .until(() -> {
                    GroupInfo now = group(node, name);
                    return now.state().equals(GroupInfo.READY)
                            && now.members().stream()
                                    .noneMatch(each -> each.id().equals(member.id()));
                });
    }

    private void removeAndExpectNothingLeft(String name) throws Exception {
        node(2).done("group", "rm", name);
        await("the deletion of VMs, templates and images")
                .until(() -> {
                    for (int i = 1; i <= 3; i++) {
                        Home home = cluster().home(i);
                        String[] templates =
                                DataFolder.of(home)
                                        .resolve("templates")
                                        .toFile()
                                        .list((_, file) -> file.startsWith("template-"));
                        LocalNode local = new LocalNode(home);
                        if (templates != null && templates.length > 0
                                || !local.list(true).isEmpty()
                                || local.images()
                                        .list()
                                        .toString()
                                        .contains("queztl-group/" + name)) {
                            return false;
                        }
                    }
                    return true;
                });
    }

    @Test
    void members_areForksWithTheirOwnIdentity_andFollowUpdates() throws Exception {
        node(1).done("network", "create", "shop");
        create("web", "--min", "4", "-p", "80", "--network", "shop", "-e", "KEPT=yes");
        List<GroupInfo.Instance> members = group(2, "web").members();
        assertThat(members.stream().map(GroupInfo.Instance::node).distinct()).hasSize(3);
        Set<String> tokens = new HashSet<>();
        Set<String> randoms = new HashSet<>();
        for (GroupInfo.Instance member : members) {
            List<String> lines =
                    in(member, "uname -n; cat /token /proc/sys/kernel/random/uuid")
                            .lines()
                            .toList();
            assertThat(lines.getFirst()).isEqualTo(member.name());
            tokens.add(lines.get(1));
            randoms.add(lines.get(2));
        }
        assertThat(tokens).as("one template on each node").hasSize(3);
        assertThat(randoms).hasSize(4);
        in(members.getLast(), "uname -n >/name");
        assertThat(in(members.getFirst(), "wget -qO- http://web-4/name")).isEqualTo("web-4\n");

        node(3).done("group", "scale", "web", "2");
        members = group(2, "web").members();
        Queztl.Result bad = node(3).run("group", "update", "web", "-e", "BAD=1");
        assertThat(bad.err()).contains("revision 2 has halted", "status 3", "no database");
        assertThat(bad.status()).isEqualTo(CONFLICT);
        assertThat(group(2, "web").members())
                .filteredOn(member -> member.phase().equals("serving"))
                .extracting(GroupInfo.Instance::id)
                .isEqualTo(members.stream().map(GroupInfo.Instance::id).toList());

        node(2).done("group", "update", "web", "-e", "BAD=");
        members = group(1, "web").members();
        assertThat(members).extracting(GroupInfo.Instance::revision).containsExactly(3L, 3L);
        assertThat(members.get(0).node()).isNotEqualTo(members.get(1).node());
        assertThat(in(members.getFirst(), "echo $KEPT")).isEqualTo("yes\n");
        assertThat(node(3).done("events", "--no-follow"))
                .contains("group-create", "group-scale", "group-halt", "group-updated");
        System.out.println(node(1).done("group", "inspect", "web"));
        removeAndExpectNothingLeft("web");
    }

    @Test
    void members_thatDieOrTurnUnhealthyOrLoseTheirNode_areReplaced() throws Exception {
        create(
                "api",
                "--min",
                "2",
                "--health-cmd",
                "cat /token",
                "--health-interval",
                "1s",
                "--health-retries",
                "1");
        GroupInfo.Instance victim = group(1, "api").members().getFirst();
        node(1).done("stop", "--force", victim.name());
        awaitReplacement(1, "api", victim);

        victim = group(1, "api").members().getFirst();
        in(victim, "busybox rm /token");
        awaitReplacement(1, "api", victim);

        victim = group(1, "api").members().getFirst();
        node(1).done("cluster", "drain", victim.node());
        assertThat(group(1, "api").members())
                .hasSize(2)
                .extracting(GroupInfo.Instance::node)
                .doesNotContain(victim.node());
        node(1).done("cluster", "drain", "--undo", victim.node());

        victim = group(1, "api").members().getFirst();
        node(1).done("migrate", victim.name());
        assertThat(group(1, "api").members().getFirst())
                .extracting(GroupInfo.Instance::id, GroupInfo.Instance::phase)
                .containsExactly(victim.id(), "serving");

        // The leader's node is lost, so the next leader has to continue.
        node(1).done("group", "scale", "api", "4");
        String leader =
                Objects.requireNonNull(Nodes.of(cluster().home(1)).cluster().status().leader());
        int lost = Integer.parseInt(leader.substring("node".length()));
        victim =
                group(1, "api").members().stream()
                        .filter(member -> member.node().equals(leader))
                        .findAny()
                        .orElseThrow();
        List<ProcessHandle> daemons = cluster().processes(lost, "daemon");
        signal("-STOP", daemons);
        try {
            awaitReplacement(lost % 3 + 1, "api", victim);
        } finally {
            signal("-KILL", daemons);
        }
        node(lost).done("cluster", "status");
        String id = victim.id();
        await("the deletion of the replaced member")
                .until(() -> new LocalNode(cluster().home(lost)).find(id) == null);
        System.out.println(node(1).done("group", "inspect", "api"));
        removeAndExpectNothingLeft("api");
    }

    private static void signal(String signal, List<ProcessHandle> processes) throws Exception {
        for (ProcessHandle process : processes) {
            assertThat(
                            new ProcessBuilder("kill", signal, String.valueOf(process.pid()))
                                    .start()
                                    .waitFor())
                    .isZero();
        }
    }

    @Test
    void groupThatCannotStart_saysWhy_andColdMembersBootByThemselves() throws Exception {
        Queztl.Result huge =
                node(1).run(
                                "group",
                                "create",
                                "job",
                                "-m",
                                "4000G",
                                "--start-timeout",
                                "2s",
                                "-p",
                                "81",
                                image,
                                "sh",
                                "-c",
                                SERVER);
        assertThat(huge.err()).contains("has 0 of 1 members", "no node can take the VM");
        Queztl.Result deaf = node(1).run("group", "update", "job", "-m", "128M");
        assertThat(deaf.err()).contains("its health check has not passed within 2 s");
        assertThat(deaf.status()).isEqualTo(CONFLICT);

        node(1).done("group", "scale", "job", "--start-timeout", "3m", "--no-wait");
        node(1).done("group", "update", "job", "--cold", "--health-cmd", "cat /token");
        GroupInfo.Instance member = group(1, "job").members().getFirst();
        assertThat(in(member, "cat /token")).hasLineCount(1);
        node(1).done("group", "scale", "job", "0");
        assertThat(node(3).done("group", "ls")).containsPattern("job +ready +0/0");
        removeAndExpectNothingLeft("job");
    }
}
