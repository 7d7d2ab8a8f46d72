/**
 * The Dockerfile language ({@code docs/use/dockerfile.md}), after Docker's "Dockerfile reference":
 * text in, instructions and words out. Nothing here knows files, images or VMs.
 */
package io.queztl.docker.dockerfile;
