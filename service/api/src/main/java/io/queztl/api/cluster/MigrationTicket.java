package io.queztl.api.cluster;

import io.queztl.base.Secret;
import io.queztl.base.tls.Identity;

/**
 * What both runners of a migration receive from their nodes.
 *
 * @param epoch the VM's epoch at the target
 * @param key an encoded {@link Identity} for this migration alone
 */
public record MigrationTicket(long epoch, Secret key) {
    /** Returns a ticket with a new key. */
    public static MigrationTicket issue(long epoch) {
        return new MigrationTicket(epoch, Identity.generate().encode());
    }
}
