/** What the devices that share a host folder have in common: confinement, owners, locks, limits. */
package io.queztl.devices.share;
