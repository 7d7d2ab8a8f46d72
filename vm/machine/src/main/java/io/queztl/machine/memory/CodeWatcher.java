package io.queztl.machine.memory;

/** Notified when a page that holds translated code is written by anything but a vCPU. */
@FunctionalInterface
public interface CodeWatcher {
    /** Drops what was translated from the page; any thread. */
    void codeWritten(long guestPhysicalPage);
}
