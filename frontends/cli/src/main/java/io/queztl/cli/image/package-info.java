/** The command {@code image}: disk images, and OCI images in the store. */
package io.queztl.cli.image;
