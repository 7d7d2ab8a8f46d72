/** A node's environment, its cache, data and runtime folders, and locks on them. */
package io.queztl.base.files;
