/** Both ends of a live migration in a VM's process ({@code docs/inside/migration.md}). */
package io.queztl.runner.migration;
