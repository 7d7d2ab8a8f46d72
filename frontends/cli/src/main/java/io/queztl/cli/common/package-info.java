/** Base classes, options and helpers that several commands share. */
package io.queztl.cli.common;
