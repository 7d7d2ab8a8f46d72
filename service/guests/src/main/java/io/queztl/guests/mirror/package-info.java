/** Reads Debian's package repositories without apt: sources, signatures, indexes and files. */
package io.queztl.guests.mirror;
