package io.queztl.cluster.group;

import io.queztl.api.GroupService;
import io.queztl.api.VmDefinition;
import io.queztl.api.cluster.GroupInfo;
import io.queztl.api.cluster.GroupPolicy;
import io.queztl.api.spec.Guest;
import io.queztl.api.spec.PublishedPorts;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.cluster.member.Cluster;
import io.queztl.cluster.network.GroupNetworking;
import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.Group;
import io.queztl.cluster.state.GroupChange;
import io.queztl.guests.oci.ImageStore;
import io.queztl.store.network.Reservation;
import io.queztl.store.vm.VmStore;
import io.queztl.vmm.config.NetConfig;
import java.io.IOException;
import java.util.List;
import java.util.function.Consumer;

/**
 * The {@link GroupService} of a member's daemon. It commits what users ask for, and the leader does
 * the rest.
 */
final class ClusterGroups implements GroupService {
    private final Cluster cluster;
    private final GroupImages images;

    ClusterGroups(Cluster cluster, GroupImages images) {
        this.cluster = cluster;
        this.images = images;
    }

    @Override
    public GroupInfo create(
            String name, GroupPolicy policy, VmDefinition members, Consumer<String> progress)
            throws IOException, InterruptedException {
        MemberDefinitions.checkName(name);
        MemberDefinitions.check(members);
        String definition = MemberDefinitions.text(members, cluster.home());
        // Tried first, so that a name in use is refused before the image is pulled.
        Group draft =
                Group.of(
                        name,
                        VmStore.newId(),
                        policy,
                        Reservation.NONE,
                        new Group.Revision(1, definition, "", "", cluster.self()));
        ClusterState _ = new GroupChange.CreateGroup(draft).apply(cluster.store().latest());
        Guest.Image guest = MemberDefinitions.image(members);
        ImageStore.Image image = images.resolve(guest, progress);
        GroupNetworking networking = new GroupNetworking(cluster);
        Group group =
                Group.of(
                        name,
                        draft.id(),
                        policy,
                        networking.choose(
                                name,
                                members.spec().booting(guest.pulled(Guest.Pull.NEVER)),
                                cluster.self()),
                        new Group.Revision(
                                1, definition, guest.image(), image.digest(), cluster.self()));
        images.pin(name, image, () -> cluster.store().commit(new GroupChange.CreateGroup(group)));
        GroupLeader.note(
                cluster,
                group,
                "create",
                "%d to %d members of %s".formatted(policy.min(), policy.max(), guest.image()));
        networking.sync();
        return get(name);
    }

    /** Without a quorum, this node's copy still says what was last decided. */
    private ClusterState newest() throws InterruptedException {
        try {
            return cluster.store().latest();
        } catch (CommandException e) {
            if (e.code() != ErrorCode.UNAVAILABLE) {
                throw e;
            }
            return cluster.store().current();
        }
    }

    @Override
    public List<GroupInfo> list() throws InterruptedException {
        ClusterState state = newest();
        List<Group> groups = state.groups().all();
        Sightings sightings = Sightings.gather(cluster, state, groups);
        return groups.stream().map(group -> GroupInfos.of(state, group, sightings::of)).toList();
    }

    @Override
    public GroupInfo get(String name) throws InterruptedException {
        return info(newest(), name);
    }

    private GroupInfo info(ClusterState state, String name) throws InterruptedException {
        Group group = state.groups().get(name);
        return GroupInfos.of(state, group, Sightings.gather(cluster, state, List.of(group))::of);
    }

    @Override
    public VmDefinition definition(String name) throws InterruptedException {
        return MemberDefinitions.read(newest().groups().get(name).revision(), cluster.home());
    }

    @Override
    public GroupInfo scale(String name, GroupPolicy.Patch patch) throws InterruptedException {
        Group _ = cluster.store().latest().groups().get(name);
        return info(cluster.store().commit(new GroupChange.ScaleGroup(name, patch)), name);
    }

    @Override
    public GroupInfo update(String name, VmDefinition members, Consumer<String> progress)
            throws IOException, InterruptedException {
        Group group = cluster.store().latest().groups().get(name);
        Group.Revision old = group.revision();
        MemberDefinitions.check(members);
        requireSameNetworking(group, members);
        String definition = MemberDefinitions.text(members, cluster.home());
        Guest.Image guest = MemberDefinitions.image(members);
        long number = old.number() + 1;
        if (guest.image().equals(old.image())
                && guest.pull() != Guest.Pull.ALWAYS
                && !images.has(guest)) {
            // The image was named on another node, and stays as it is.
            revise(
                    group,
                    new Group.Revision(
                            number, definition, old.image(), old.digest(), old.origin()));
        } else {
            ImageStore.Image image = images.resolve(guest, progress);
            images.pin(
                    name,
                    image,
                    () ->
                            revise(
                                    group,
                                    new Group.Revision(
                                            number,
                                            definition,
                                            guest.image(),
                                            image.digest(),
                                            cluster.self())));
        }
        return get(name);
    }

    private void revise(Group group, Group.Revision revision) throws InterruptedException {
        cluster.store().commit(new GroupChange.ReviseGroup(group.name(), group.id(), revision));
        GroupLeader.note(
                cluster,
                group,
                "update",
                "revision %d, of %s".formatted(revision.number(), revision.image()));
    }

    private void requireSameNetworking(Group group, VmDefinition members) {
        VmSpec spec = members.spec();
        VmSpec old = MemberDefinitions.read(group.revision(), cluster.home()).spec();
        if (!PublishedPorts.of(spec.devices()).isEmpty()
                || MemberDefinitions.image(members).publishAll()
                || !spec.networks().equals(old.networks())
                || spec.devices(NetConfig.class).size() != old.devices(NetConfig.class).size()) {
            throw CommandException.usage(
                    "an update cannot change the ports and networks of group '%s'; name its networks and no ports, or create another group."
                            .formatted(group.name()));
        }
    }

    @Override
    public void remove(String name) throws InterruptedException {
        Group group = cluster.store().latest().groups().get(name);
        if (!group.removing()) {
            cluster.store().commit(new GroupChange.RemoveGroup(name));
            GroupLeader.note(
                    cluster,
                    group,
                    "remove",
                    "with %d members".formatted(group.status().members().size()));
        }
    }
}
