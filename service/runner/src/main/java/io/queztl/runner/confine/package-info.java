/** Derives the rules that confine a runner from its VM. */
package io.queztl.runner.confine;
