/**
 * The Docker Engine API ({@code docs/use/docker.md}) on a private socket: a front end of {@code
 * Node}. A container is a persistent VM; what only Docker knows about it is in {@code
 * container.json} in the VM's folder.
 */
@NullMarked
package io.queztl.docker;

import org.jspecify.annotations.NullMarked;
