/** What every other layer uses: errors and their codes, the version, resources. */
package io.queztl.base;
