/** Control of the JVM that runs a VM: its compilers and its heap, through HotSpot's WhiteBox. */
package io.queztl.emulator.jvm;
