/**
 * User-mode network interfaces in a live migration. A connection to the outside ends in a socket of
 * the host, which cannot migrate. The source process therefore remains as an anchor and relays that
 * connection's packets to the process that runs the VM.
 */
package io.queztl.devices.net.migration;
