/** The stock guest: Debian's kernel, busybox and firmware, and the initramfs. */
package io.queztl.guests.stock;
