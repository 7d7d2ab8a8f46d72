/** The engine for any host, and the compiler's oracle. */
package io.queztl.gpu.interpret;
