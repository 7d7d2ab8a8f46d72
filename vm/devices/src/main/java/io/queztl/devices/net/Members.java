package io.queztl.devices.net;

import io.queztl.devices.net.PortMesh.Peer;
import java.io.IOException;
import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/**
 * The other members of a network as an {@link Endpoint} knows them: one behind each VM's
 * connection, and those of the other nodes behind the link's. For the thread of the mesh.
 *
 * <p>The claims of a link that has died stay, as unreachable, until its successor has sent its own.
 * Otherwise the guest's gateway would reset the connections to those members in the meantime.
 */
final class Members {
    private final Roster<Peer> roster;
    private final Set<Peer> links = ConcurrentHashMap.newKeySet();
    private final Set<Peer> deadLinks = new HashSet<>();

    Members(Roster<Peer> roster) {
        this.roster = roster;
    }

    /**
     * Applies a peer's notice.
     *
     * @throws IOException if the peer is to be disconnected
     */
    void noticed(Peer peer, Notice notice) throws IOException {
        int address = notice.member().address();
        switch (notice.kind()) {
            case LINK -> links.add(peer);
            case GONE -> roster.remove(peer, address);
            case COMPLETE -> {
                remove(deadLinks);
                deadLinks.clear();
            }
            case PRESENT, LEAVING, UNREACHABLE -> {
                if (!links.contains(peer) && !roster.has(peer, address)) {
                    remove(Set.of(peer));
                }
                roster.put(peer, notice);
                for (Peer dead : deadLinks) {
                    if (links.contains(peer)) {
                        roster.remove(dead, address);
                    }
                }
            }
        }
    }

    /** Whether a peer is a VM of this host. Any thread may call this. */
    boolean isVm(Peer peer) {
        return !links.contains(peer);
    }

    /** A peer's connection has ended. */
    void left(Peer peer) {
        if (links.remove(peer)) {
            deadLinks.add(peer);
            roster.heldBy(peer::equals).forEach(roster::suspend);
        } else {
            remove(Set.of(peer));
        }
    }

    private void remove(Set<Peer> peers) {
        for (Roster.Claim<Peer> claim : roster.heldBy(peers::contains)) {
            roster.remove(claim.holder(), claim.member().address());
        }
    }
}
