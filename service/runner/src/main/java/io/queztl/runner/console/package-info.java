/** Connects a guest's console, command streams and status port to this process. */
package io.queztl.runner.console;
