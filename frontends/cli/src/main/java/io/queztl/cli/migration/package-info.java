/** {@code queztl migrate} and {@code queztl cluster drain}. */
package io.queztl.cli.migration;
