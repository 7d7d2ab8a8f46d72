/** Processes that one member runs for another member's VM. */
package io.queztl.runner.lending;
