/** {@code queztl run} and {@code queztl pool}: from options to a VM definition. */
package io.queztl.cli.run;
