/**
 * The Docker Engine API ({@code docs/use/docker.md}) on a private socket of its own, for Docker's
 * clients as they are. A container is a VM that is kept ({@code server.detached}); what Docker
 * knows of it beyond that is a file in its folder. Streams that go both ways make an HTTP server of
 * its own simpler than a library's.
 */
package io.queztl.docker.container;
