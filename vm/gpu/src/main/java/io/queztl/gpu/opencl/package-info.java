/**
 * The host's end of a guest's OpenCL driver: sessions, their messages, and the devices behind them.
 */
package io.queztl.gpu.opencl;
