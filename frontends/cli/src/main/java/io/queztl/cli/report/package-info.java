/** The archive of {@code queztl doctor --report}. */
package io.queztl.cli.report;
