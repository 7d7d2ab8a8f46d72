/** Distributions by name: their official cloud images, verified and cached, and their seed. */
package io.queztl.guests.distro;
