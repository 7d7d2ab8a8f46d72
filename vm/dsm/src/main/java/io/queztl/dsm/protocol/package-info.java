/** The coherence protocol for pages, without threads or I/O. */
package io.queztl.dsm.protocol;
