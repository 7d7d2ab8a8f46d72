/** The services of a node for its cluster and for migrations, and their records. */
package io.queztl.api.cluster;
