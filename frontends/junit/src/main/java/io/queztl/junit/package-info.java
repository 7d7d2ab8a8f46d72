/** Virtual machines for JUnit's tests; see {@link io.queztl.junit.VmExtension}. */
package io.queztl.junit;
