/** The disk checkpoints that a node keeps for other nodes ({@code docs/formats/checkpoints.md}). */
package io.queztl.store.checkpoint;
