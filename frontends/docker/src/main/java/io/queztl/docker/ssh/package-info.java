/**
 * An SSH server for {@code ssh -R} only, built on Apache MINA SSHD: programs here reach ports of
 * the client's host. There are no shells and no files.
 */
@NullMarked
package io.queztl.docker.ssh;

import org.jspecify.annotations.NullMarked;
