/** Long operations of a daemon, with their results and warnings ({@code docs/use/daemon.md}). */
package io.queztl.api.task;
