/** The files of tokens, remotes and the audit log: {@code docs/formats/access.md}. */
package io.queztl.store.access;
