/** A VM's network interfaces in a migration, and the source process as an anchor afterwards. */
package io.queztl.runner.anchor;
