/** PCI devices of the host that are assigned to a guest by VFIO; see docs/inside/vfio.md. */
package io.queztl.devices.vfio;
