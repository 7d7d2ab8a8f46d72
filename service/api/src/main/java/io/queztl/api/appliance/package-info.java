/** The system of a machine that boots straight into Queztl. */
package io.queztl.api.appliance;
