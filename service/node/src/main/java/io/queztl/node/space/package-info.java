/** What takes space in the folders of a node, and which of it can be deleted. */
package io.queztl.node.space;
