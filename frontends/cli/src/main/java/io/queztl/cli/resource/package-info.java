/** The commands {@code network}, {@code volume} and {@code kernel}. */
package io.queztl.cli.resource;
