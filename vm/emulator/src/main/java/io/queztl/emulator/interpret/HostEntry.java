package io.queztl.emulator.interpret;

import io.queztl.emulator.machinecode.HostRegion;

/** Where a block begins in machine code of the host: the number of its part in a region. */
record HostEntry(HostRegion region, int part) {}
