/** {@code queztl remote}, {@code token} and {@code audit}. */
package io.queztl.cli.access;
