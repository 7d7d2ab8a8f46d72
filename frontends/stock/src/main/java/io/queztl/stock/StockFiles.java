package io.queztl.stock;

/** Identifies this jar among a program's, so that Queztl passes it on to the processes of VMs. */
final class StockFiles {
    private StockFiles() {}
}
