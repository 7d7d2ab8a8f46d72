package io.queztl.cli.run;

import io.queztl.api.Node;
import io.queztl.base.files.Home;
import io.queztl.node.NameHolder;
import io.queztl.node.Nodes;
import io.queztl.store.access.OwnerAudit;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/** Starts a new VM in the background. */
@FunctionalInterface
interface DetachedStart {
    /** Returns the VM's name. */
    String on(Node node) throws IOException, InterruptedException;

    /**
     * Starts a VM, and records it in the audit log, as well as a VM that loses its name to it.
     *
     * @param source an image or a snapshot
     * @param requested the new VM's name; null for any
     */
    static String audited(
            Home home,
            String action,
            String source,
            @Nullable String requested,
            DetachedStart start)
            throws IOException, InterruptedException {
        Node node = Nodes.of(home);
        OwnerAudit audit = OwnerAudit.ofCommand(home);
        NameHolder holder = NameHolder.of(node, home.remote() == null ? requested : null);
        try {
            String name = start.on(node);
            audit.done(action, source.isEmpty() ? name : source + " -> " + name);
            return name;
        } finally {
            holder.recordRename(audit::done);
        }
    }
}
