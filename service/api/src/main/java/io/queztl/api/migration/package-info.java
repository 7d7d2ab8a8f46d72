/** What a node and its runners exchange about a live migration. */
package io.queztl.api.migration;
