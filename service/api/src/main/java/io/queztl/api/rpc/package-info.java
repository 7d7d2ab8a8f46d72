/** Calls of Java interfaces between processes ({@code docs/formats/rpc.md}). */
package io.queztl.api.rpc;
