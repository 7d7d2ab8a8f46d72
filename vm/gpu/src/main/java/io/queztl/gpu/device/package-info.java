/** Device memory, the device's limits, and the plain data of a launch. */
package io.queztl.gpu.device;
