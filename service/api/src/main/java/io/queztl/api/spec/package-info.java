/** The description of a VM as plain data that checks its own syntax. */
package io.queztl.api.spec;
