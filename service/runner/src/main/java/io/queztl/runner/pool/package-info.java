/** Pool workers: runners that have started, or booted a guest, before their request arrives. */
package io.queztl.runner.pool;
