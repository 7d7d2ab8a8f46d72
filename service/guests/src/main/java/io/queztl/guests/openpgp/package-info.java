/** Verifies OpenPGP signatures (RFC 9580) with the JDK's algorithms. */
package io.queztl.guests.openpgp;
