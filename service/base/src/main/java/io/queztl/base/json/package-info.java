/** JSON parsing and writing, and the mapping between JSON objects and records. */
package io.queztl.base.json;
