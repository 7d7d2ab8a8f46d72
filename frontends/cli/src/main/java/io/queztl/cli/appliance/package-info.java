/** The commands for machines that boot straight into Queztl. */
package io.queztl.cli.appliance;
