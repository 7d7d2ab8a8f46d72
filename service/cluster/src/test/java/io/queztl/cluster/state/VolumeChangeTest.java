package io.queztl.cluster.state;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.api.cluster.NodeAddress;
import io.queztl.base.CommandException;
import io.queztl.cluster.state.Volumes.Stage;
import io.queztl.cluster.state.Volumes.Use;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** The life of the cluster's images on RBD. */
final class VolumeChangeTest {
    private static final List<String> NODES = List.of("a", "b");

    private ClusterState state = ClusterState.EMPTY;

    @BeforeEach
    void addMembers() {
        NODES.forEach(node ->
                state =
                        state.withMember(
                                node, new Member(node, new NodeAddress(node, 1), node, false)));
    }

    private void apply(Change change) {
        state = change.apply(state);
    }

    private static VmChange.AddVm add(String id, String node, String definition) {
        return new VmChange.AddVm(new VmRecord(id, id, node, 0, 1, 1, definition, null));
    }

    private Stage stage(String location) {
        return Objects.requireNonNull(state.volumes().images().get(location)).stage();
    }

    @Test
    void root_isDeletedWithItsVm_butNotWhenTheRecordIsOnlyForgotten() {
        for (String id : List.of("one", "two")) {
            apply(new VolumeChange.BeginImage("rbd:p/" + id, Use.ROOT, id, "a", null));
            apply(add(id, "a", ""));
            apply(new VolumeChange.AbandonImage("rbd:p/" + id, "a"));
        }

        assertThatThrownBy(() -> apply(new VmChange.RemoveVm("two", "b", 0)))
                .isInstanceOf(CommandException.class);
        apply(new VmChange.RemoveVm("one", "a", 0));
        state = state.withVm("two", null);

        assertThat(stage("rbd:p/one")).isEqualTo(Stage.DELETING);
        assertThat(stage("rbd:p/two")).isEqualTo(Stage.READY);
    }

    @Test
    void twoImportsOfOneContent_leaveTheFirstThatIsComplete() {
        apply(new VolumeChange.BeginImage("rbd:p/a", Use.BASE, "digest", "a", null));
        apply(new VolumeChange.BeginImage("rbd:p/b", Use.BASE, "digest", "b", null));
        apply(new VolumeChange.PublishBase("rbd:p/b"));
        apply(new VolumeChange.PublishBase("rbd:p/a"));

        assertThat(state.volumes().unusedBases()).containsExactly("rbd:p/b");
        assertThat(stage("rbd:p/a")).isEqualTo(Stage.DELETING);
        apply(new VolumeChange.BeginImage("rbd:p/root", Use.ROOT, "vm", "a", "rbd:p/b"));
        assertThat(state.volumes().unusedBases()).isEmpty();
    }

    @Test
    void volumeOfARecordedVm_isNotRemoved() {
        apply(new VolumeChange.BeginImage("rbd:p/v-1", Use.VOLUME, "v", "a", null));
        apply(new VolumeChange.PublishVolume(new Volumes.Named("rbd:p/v-1", 1, 0, Map.of())));
        apply(add("db", "b", "{\"location\":\"rbd:p/v-1\"}"));

        assertThatThrownBy(() -> apply(new VolumeChange.RemoveVolume("v", "rbd:p/v-1", "a")))
                .hasMessageContaining("in use by db");
    }

    /** Changes arrive late, twice and from nodes with an outdated state. */
    @Test
    void randomChanges_deleteOnlyWhatWasGivenUp() {
        for (int seed = 0; seed < 100; seed++) {
            Random random = new Random(seed);
            state = ClusterState.EMPTY;
            addMembers();
            for (int step = 0; step < 120; step++) {
                ClusterState before = state;
                Change change = randomChange(random);
                try {
                    apply(change);
                } catch (CommandException e) {
                    continue;
                }
                check(before, change, "seed " + seed);
            }
        }
    }

    private static Change randomChange(Random random) {
        int number = random.nextInt(9);
        String location = "rbd:p/i" + number;
        Use use = Use.values()[number % 3];
        String key = use == Use.ROOT ? "vm" + number : "key" + number % 2;
        String node = NODES.get(random.nextInt(2));
        return switch (random.nextInt(8)) {
            case 0, 1 -> new VolumeChange.BeginImage(location, use, key, node, null);
            case 2, 3 ->
                    switch (use) {
                        case BASE -> new VolumeChange.PublishBase(location);
                        case ROOT -> add(key, node, "");
                        case VOLUME ->
                                new VolumeChange.PublishVolume(
                                        new Volumes.Named(location, 1, 0, Map.of()));
                    };
            case 4 ->
                    use == Use.ROOT
                            ? new VmChange.RemoveVm(key, node, random.nextInt(2))
                            : new VolumeChange.RemoveVolume(key, location, node);
            case 5 -> new VolumeChange.AbandonImage(location, node);
            case 6 -> new VolumeChange.RetireBase(location, node);
            default -> new VolumeChange.ForgetImage(location);
        };
    }

    private void check(ClusterState before, Change change, String seed) {
        Volumes now = state.volumes();
        before.volumes()
                .images()
                .forEach((location, old) -> {
                    Volumes.Image image = now.images().get(location);
                    if (image == null) {
                        assertThat(old.stage()).as(seed).isEqualTo(Stage.DELETING);
                        return;
                    }
                    assertThat(image.stage()).as(seed).isGreaterThanOrEqualTo(old.stage());
                    if (old.stage() == Stage.READY && image.stage() == Stage.DELETING) {
                        assertThat(change)
                                .as(seed)
                                .isInstanceOf(
                                        switch (old.use()) {
                                            case BASE -> VolumeChange.RetireBase.class;
                                            case ROOT -> VmChange.RemoveVm.class;
                                            case VOLUME -> VolumeChange.RemoveVolume.class;
                                        });
                    }
                });
        now.images()
                .forEach((location, image) -> {
                    if (image.stage() == Stage.READY) {
                        assertThat(now.ready(image.use(), image.key()))
                                .as(seed)
                                .isEqualTo(location);
                        assertThat(image.use() != Use.ROOT || state.vms().containsKey(image.key()))
                                .as(seed)
                                .isTrue();
                        assertThat(
                                        image.use() != Use.VOLUME
                                                || now.named().containsKey(image.key()))
                                .as(seed)
                                .isTrue();
                    }
                });
        now.named()
                .values()
                .forEach(volume ->
                        assertThat(stage(volume.location())).as(seed).isEqualTo(Stage.READY));
    }
}
