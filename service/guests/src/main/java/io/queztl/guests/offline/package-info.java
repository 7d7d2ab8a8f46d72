/** Exports what Queztl would download, for a host without a network or without apt. */
package io.queztl.guests.offline;
