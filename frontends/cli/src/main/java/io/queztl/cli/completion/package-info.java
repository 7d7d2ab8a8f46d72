/** Shell completion: the scripts, and the command that they ask for candidates. */
package io.queztl.cli.completion;
