/** The simulators that members lend to VMs of other members. */
package io.queztl.cluster.gpu;
