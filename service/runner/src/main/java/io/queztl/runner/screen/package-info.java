/** Offers a VM's screen to viewers. */
package io.queztl.runner.screen;
