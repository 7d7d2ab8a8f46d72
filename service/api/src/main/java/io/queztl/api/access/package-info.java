/** Tokens, their roles, and the audit log. */
package io.queztl.api.access;
