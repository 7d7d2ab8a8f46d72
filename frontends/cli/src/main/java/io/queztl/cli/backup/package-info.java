/** {@code queztl backup}. */
package io.queztl.cli.backup;
