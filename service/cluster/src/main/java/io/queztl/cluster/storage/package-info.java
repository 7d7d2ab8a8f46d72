/**
 * Root disks and disk volumes on RBD: their creation, their deletion, and this node's list of the
 * volumes.
 */
package io.queztl.cluster.storage;
