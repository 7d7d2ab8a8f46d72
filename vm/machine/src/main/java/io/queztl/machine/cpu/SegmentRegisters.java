package io.queztl.machine.cpu;

/** All registers that have to do with segments (SDM volume 3, 2.4 and 3.4). */
public record SegmentRegisters(
        SegmentState es,
        SegmentState cs,
        SegmentState ss,
        SegmentState ds,
        SegmentState fs,
        SegmentState gs,
        SegmentState ldtr,
        SegmentState tr,
        Table gdt,
        Table idt) {
    /**
     * GDTR or IDTR.
     *
     * @param base linear address of the table
     * @param limit offset of its last byte
     */
    public record Table(long base, int limit) {}
}
