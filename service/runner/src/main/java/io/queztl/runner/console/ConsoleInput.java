package io.queztl.runner.console;

import io.queztl.base.process.WindowSignal;
import io.queztl.devices.virtio.console.ConsolePort;
import io.queztl.linux.Terminal;
import io.queztl.vmm.builder.VirtualMachine;
import org.jspecify.annotations.Nullable;

/** The input side of the guest's console. */
public interface ConsoleInput {
    /** Sends bytes to the guest, and returns how many fitted. */
    int send(byte[] bytes, int start, int length);

    /** Waits for room; false if there was none within {@code millis} milliseconds. */
    boolean awaitRoom(long millis) throws InterruptedException;

    /**
     * Returns the input of the VirtIO console, which follows the size of {@code terminal} from now
     * on, or else that of the first serial port.
     */
    static ConsoleInput of(VirtualMachine vm, @Nullable Terminal terminal) {
        ConsolePort port = vm.peripherals().console();
        if (port == null) {
            return new ConsoleInput() {
                @Override
                public int send(byte[] bytes, int start, int length) {
                    return vm.console().receive(bytes, start, length);
                }

                @Override
                public boolean awaitRoom(long millis) throws InterruptedException {
                    return vm.console().awaitRoom(millis);
                }
            };
        }
        if (terminal != null) {
            WindowSignal.onChange(() -> {
                Terminal.Size size = terminal.size();
                port.resize(size.columns(), size.rows());
            });
        }
        return new ConsoleInput() {
            @Override
            public int send(byte[] bytes, int start, int length) {
                return port.send(bytes, start, length);
            }

            @Override
            public boolean awaitRoom(long millis) throws InterruptedException {
                return port.awaitRoom(millis);
            }
        };
    }
}
