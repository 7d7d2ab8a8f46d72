package io.queztl.api.cluster;

import io.queztl.base.CommandException;
import io.queztl.base.Secret;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** A node's membership in a cluster. Failures are reported as {@link CommandException}. */
public interface ClusterService {
    /**
     * Makes this node the first member of a new cluster.
     *
     * @param name null for the host's name
     * @param address null for loopback
     */
    ClusterStatus init(@Nullable String name, @Nullable NodeAddress address)
            throws InterruptedException;

    /** Returns a token with which one node can join. */
    Secret token(Duration validity) throws InterruptedException;

    /**
     * Joins the cluster that issued a token.
     *
     * @param name null for the host's name
     * @param address null for loopback
     */
    ClusterStatus join(
            Secret token,
            @Nullable String name,
            @Nullable NodeAddress address,
            Consumer<String> progress)
            throws InterruptedException;

    /**
     * Removes a member.
     *
     * @param node null for this node
     * @param force also if it does not answer, or has VMs
     * @return false if this node has left by force, and the others do not know it
     */
    boolean leave(@Nullable String node, boolean force) throws InterruptedException;

    /** Returns the members, also without a quorum; null if this node is in no cluster. */
    @Nullable ClusterStatus status();

    /** Returns all settings; without a quorum, as this node last knew them. */
    List<SettingInfo> settings() throws InterruptedException;

    /** Returns one of the {@link #settings}. */
    SettingInfo setting(String key) throws InterruptedException;

    /**
     * Changes a setting, and returns it.
     *
     * @param value null for its default
     */
    SettingInfo configure(String key, @Nullable String value) throws InterruptedException;

    /** Removes labels from a member, sets others, and returns all that it then has. */
    Map<String, String> label(String node, Map<String, String> set, List<String> remove)
            throws InterruptedException;

    /** Says why a VM of this node, given by its id, is here; null if it has no record. */
    @Nullable String explain(String vm) throws InterruptedException;

    /** Makes this node the only voter, after a majority was lost for good. All members remain. */
    ClusterStatus recover() throws InterruptedException;

    /**
     * Tells this node new addresses of members, also without a quorum. Each node records its own in
     * the cluster once it reaches a leader.
     *
     * @param addresses by name
     */
    ClusterStatus readdress(Map<String, NodeAddress> addresses) throws InterruptedException;
}
