/** Decides on which node a VM runs. Everything here is a pure function. */
package io.queztl.cluster.scheduler;
