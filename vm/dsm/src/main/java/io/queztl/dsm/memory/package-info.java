/**
 * One node's part of the distributed memory: its pages, and the vCPUs and devices that use them.
 */
package io.queztl.dsm.memory;
