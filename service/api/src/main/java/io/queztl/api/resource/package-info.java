/** The services of a node for networks, volumes and images, and their records. */
package io.queztl.api.resource;
