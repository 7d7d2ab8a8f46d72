/** What a VM needs of its host, and the one table of what that allows. */
package io.queztl.api.needs;
