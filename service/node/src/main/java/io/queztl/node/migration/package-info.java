/** One node's part in a live migration. */
package io.queztl.node.migration;
