/** Copies files and folders to another host as messages, and stores files by their content. */
package io.queztl.store.transfer;
