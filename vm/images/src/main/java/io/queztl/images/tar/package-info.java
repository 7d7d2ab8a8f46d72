/** Tar archives for copying files to and from running guests. */
package io.queztl.images.tar;
