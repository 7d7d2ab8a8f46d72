/** What the packages of this module share. */
package io.queztl.guests;
