package io.queztl.cluster.raft;

import io.queztl.api.cluster.NodeAddress;
import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.Member;
import io.queztl.store.vm.VmFile;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/**
 * The addresses that a user has given this node, and that the cluster's state does not have yet.
 * The state cannot change while the voters look for each other at their old ones. Thread-safe.
 */
public final class AddressBook {
    private static final String FILE = "addresses.json";

    private final Path file;
    private final String self;
    private final NodeAddress own;
    private final Map<String, Move> moves;

    /** The content of the file. */
    public record Content(List<Move> moves) {}

    /** A member's new address, which applies while the state has its old one. */
    public record Move(String node, NodeAddress from, NodeAddress to) {}

    private AddressBook(Path file, String self, NodeAddress own, Map<String, Move> moves) {
        this.file = file;
        this.self = self;
        this.own = own;
        this.moves = moves;
    }

    /** Reads the book in a member's cluster folder. */
    public static AddressBook read(Path folder, String self, NodeAddress own) throws IOException {
        Path file = folder.resolve(FILE);
        Map<String, Move> moves = new ConcurrentHashMap<>();
        if (Files.exists(file)) {
            VmFile.read(file, Content.class).moves().forEach(move -> moves.put(move.node(), move));
        }
        return new AddressBook(file, self, own, moves);
    }

    /** Deletes the book in a folder. */
    public static void delete(Path folder) throws IOException {
        Files.deleteIfExists(folder.resolve(FILE));
    }

    /** Replaces the file by one that leads from a state to the addresses of all members. */
    public void write(ClusterState state, Map<String, NodeAddress> addresses) throws IOException {
        List<Move> next = new ArrayList<>();
        addresses.forEach((node, to) -> next.add(new Move(node, state.member(node).address(), to)));
        next.removeIf(move -> move.node().equals(self) || move.from().equals(move.to()));
        VmFile.write(file, new Content(next));
    }

    /** Drops the moves that a saved state has overtaken, since a member may move back later. */
    void prune(ClusterState state) throws IOException {
        if (moves.values()
                .removeIf(move ->
                        !(state.members().get(move.node()) instanceof Member member)
                                || !member.address().equals(move.from()))) {
            VmFile.write(file, new Content(List.copyOf(moves.values())));
        }
    }

    /** Returns a member with the address at which it is now. */
    public Member locate(Member member) {
        NodeAddress address = member.address();
        if (member.name().equals(self)) {
            address = own;
        } else if (moves.get(member.name()) instanceof Move move && move.from().equals(address)) {
            address = move.to();
        }
        return new Member(member.name(), address, member.fingerprint(), member.drained());
    }
}
