/** {@code queztl group}: VMs of one image, whose number follows their load. */
package io.queztl.cli.group;
