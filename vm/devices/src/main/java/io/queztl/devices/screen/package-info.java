/** A guest's screen between its graphics device and its viewers. */
package io.queztl.devices.screen;
