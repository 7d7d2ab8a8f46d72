/** The intermediate form that both engines run: words, doubles and basic blocks. */
package io.queztl.gpu.ir;
