/** The commands that show and free disk space. */
package io.queztl.cli.space;
