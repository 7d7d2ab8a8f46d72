/** The server side of RFB (RFC 6143), the protocol of VNC viewers. */
package io.queztl.devices.screen.rfb;
