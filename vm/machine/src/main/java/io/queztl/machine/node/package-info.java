/** The contracts between the software CPU, the VMM and the nodes of a distributed VM. */
package io.queztl.machine.node;
