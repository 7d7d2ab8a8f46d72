/** One member's copy of the replicated state: the log's entries, their results, and their file. */
package io.queztl.cluster.replica;
