package io.queztl.e2e.support;

import io.queztl.guests.stock.StockGuest;
import io.queztl.guests.stock.StockInitramfs;
import io.queztl.guests.stock.StockModules;
import io.queztl.vmm.config.VmConfig;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;

/** Machines with the stock guest, for tests that run them without the command line. */
public final class StockMachine {
    public static final String COMMAND_LINE = "console=ttyS0 panic=-1 quiet cryptomgr.notests";

    private StockMachine() {}

    /**
     * One whose guest runs a command and then switches itself off.
     *
     * @param initrd where that of the guest is written
     * @param drivers lists of {@link StockModules}
     */
    public static VmConfig config(
            StockGuest stock, Path initrd, String command, List<List<String>> drivers)
            throws IOException {
        StockInitramfs.write(
                initrd,
                stock.busybox(),
                command,
                StockModules.files(stock.modules(), drivers),
                Map.of("CONSOLE", "ttyS0"),
                null,
                false);
        return VmConfig.of(stock.kernel()).withInitrd(initrd).withCommandLine(COMMAND_LINE);
    }
}
