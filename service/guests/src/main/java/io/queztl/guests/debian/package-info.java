/** Debian 12 as a guest: built on this host, cached, and booted with its own kernel. */
package io.queztl.guests.debian;
