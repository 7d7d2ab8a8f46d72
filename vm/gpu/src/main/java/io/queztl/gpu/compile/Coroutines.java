package io.queztl.gpu.compile;

import io.queztl.gpu.compile.Assembler.Label;
import io.queztl.gpu.compile.Operand.Address;

/**
 * How compiled code is entered and left. It is a C function of the {@link Context} that continues
 * at the resume address of the current frame. At a barrier it goes on with the next frame in a
 * ring.
 */
final class Coroutines {
    private static final int[] PRESERVED = {3, 5, 12, 13, 14, 15};
    private static final int LOAD = 0x8b;
    private static final int STORE = 0x89;
    private static final Address RESUME = new Address(Context.FRAME, Context.RESUME);

    private final Assembler code;
    private final Label leave = new Label();
    private final Label stopped = new Label();

    /** Writes the start of the code; the kernel's first instruction follows. */
    Coroutines(Assembler code) {
        this.code = code;
        for (int register : PRESERVED) {
            code.emit(0x40 | register >> 3, 0x50 | register & 7); // push
        }
        code.scalar64(LOAD, Context.CONTEXT, new Operand.Register(Assembler.RDI));
        code.scalar64(LOAD, Context.GLOBAL, field(Context.GLOBAL_BASE));
        code.scalar64(LOAD, Context.LOCAL, field(Context.LOCAL_BASE));
        resume(field(Context.CURRENT_FRAME));

        code.bind(stopped);
        code.move(Assembler.RAX, new Operand.Immediate(Context.STOPPED));
        code.bind(leave);
        code.scalar(STORE, Assembler.RAX, field(Context.STATUS));
        code.scalar64(STORE, Context.FRAME, field(Context.CURRENT_FRAME));
        for (int i = PRESERVED.length - 1; i >= 0; i--) {
            code.emit(0x40 | PRESERVED[i] >> 3, 0x58 | PRESERVED[i] & 7); // pop
        }
        code.emit(0xc5, 0xf8, 0x77, 0xc3); // vzeroupper, ret
    }

    private static Address field(int offset) {
        return new Address(Context.CONTEXT, offset);
    }

    private void resume(Address frame) {
        code.scalar64(LOAD, Context.FRAME, frame);
        code.scalar(0xff, 4, RESUME); // jmp
    }

    private void suspend(Runnable transfer) {
        Label behind = new Label();
        code.addressOf(behind);
        code.scalar64(STORE, Assembler.RAX, RESUME);
        transfer.run();
        code.bind(behind);
    }

    void emitBarrier() {
        suspend(() -> resume(new Address(Context.FRAME, Context.NEXT_FRAME)));
    }

    void emitCall(int hostCall) {
        suspend(() -> emitReturn(hostCall));
    }

    void emitReturn(int status) {
        code.move(Assembler.RAX, new Operand.Immediate(status));
        code.jump(leave);
    }

    /** Jumps backward, unless the kernel must stop. */
    void emitRepeat(Label head) {
        code.arithmetic(Assembler.CMP, field(Context.STOP), 0);
        code.jumpIf(Assembler.EQUAL, head);
        code.jump(stopped);
    }
}
