package io.queztl.base.process;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.linux.Mmap;
import org.junit.jupiter.api.Test;

class HostSupportTest {
    @Test
    void thisHost_isSupported() {
        assertThat(Mmap.pageSize()).isEqualTo(4096);
        assertThat(HostSupport.problem()).isNull();
    }

    @Test
    void largerPages_areRefused() {
        assertThat(HostSupport.problem("Linux", 16384)).contains("pages of 16 KiB");
        assertThat(HostSupport.problem("Linux", 65536)).contains("pages of 64 KiB");
    }

    @Test
    void otherSystem_isRefusedByName() {
        assertThat(HostSupport.problem("Mac OS X", 4096)).startsWith("cannot run VMs on Mac OS X");
    }
}
