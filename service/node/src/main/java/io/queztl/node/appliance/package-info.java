/** An appliance's seed, its requests to the system, and rolling updates. */
package io.queztl.node.appliance;
