/** The nodes of a distributed VM: the first one, which has the machine, and the others. */
package io.queztl.dsm;
