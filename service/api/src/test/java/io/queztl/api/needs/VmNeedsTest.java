package io.queztl.api.needs;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.api.spec.VmSpec;
import io.queztl.api.spec.VmSpecJson;
import io.queztl.base.files.Home;
import io.queztl.vmm.config.DeviceConfig;
import io.queztl.vmm.config.DiskConfig;
import io.queztl.vmm.config.NetConfig;
import io.queztl.vmm.config.VfioConfig;
import io.queztl.vmm.config.VsockConfig;
import java.nio.file.Path;
import java.util.Objects;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class VmNeedsTest {
    private static final Home HOME = new Home(System.getenv());

    private static final HostFacts FACTS =
            new HostFacts() {
                @Override
                public boolean hasBacking(DiskConfig disk) {
                    return disk.location().contains("overlay");
                }

                @Override
                public boolean isClusterBridge(String name) {
                    return name.equals("br-all");
                }
            };

    private static VmSpec spec(String members) {
        return VmSpecJson.read(
                "{'version':1,%s}".formatted(members).replace('\'', '"'), "test", HOME);
    }

    private static VmNeeds network(String options) {
        return VmNeeds.of(
                spec(
                        "'devices':[{'kind':'net','link':{'kind':'user','options':{%s}}}]"
                                .formatted(options)),
                FACTS);
    }

    private static VmNeeds device(String option) {
        String[] words = option.split(" ", 2);
        DeviceConfig device =
                switch (words[0]) {
                    case "--disk" -> DiskConfig.parse(words[1]);
                    case "--vsock" -> VsockConfig.parse(words[1]);
                    case "--vfio" -> new VfioConfig(words[1]);
                    default ->
                            Objects.requireNonNull(NetConfig.parse(words[1], () -> Path.of("/s")));
                };
        return VmNeeds.of(spec("'cpus':1").toBuilder().agent().device(device).build(), FACTS);
    }

    private static String refused(VmNeeds needs, boolean running) {
        return Stream.of(Action.values())
                .filter(action -> action != Action.IMPORT && needs.against(action, running) != null)
                .map(Action::name)
                .collect(Collectors.joining(" "));
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            textBlock =
                    """
                    --net user                                    | ''
                    --net user,host-access                        | PLACE GROUP
                    --net switch                                  | PLACE UPGRADE MIGRATE FAIL_OVER GROUP
                    --net tap,bridge=br-all                       | GROUP
                    --net tap,bridge=br0                          | PLACE MIGRATE FAIL_OVER GROUP
                    --net tap,name=tap0                           | FORK PLACE UPGRADE MIGRATE FAIL_OVER GROUP
                    --disk /d,format=raw                          | PLACE SEND GROUP
                    --disk /overlay,format=qcow2,ro,backing       | PLACE SEND MIGRATE FAIL_OVER GROUP
                    --disk /overlay,format=qcow2,snapshot,backing | PLACE SEND MIGRATE FAIL_OVER GROUP
                    --disk rbd:pool/image                         | GROUP
                    --disk nbd://127.0.0.1/x                      | SNAPSHOT FORK FAIL_OVER GROUP
                    --disk nbd+unix:///x?socket=/s,ro             | PLACE MIGRATE FAIL_OVER GROUP
                    --vsock cid=3,uds=/v                          | FORK PLACE UPGRADE MIGRATE FAIL_OVER GROUP
                    --vfio 0a:1f.7                                | SNAPSHOT FORK PLACE UPGRADE MIGRATE FAIL_OVER GROUP DISTRIBUTE
                    """)
    void device_refusesTheSameActionsRunningAndStopped(String option, String expected) {
        assertThat(refused(device(option), true)).isEqualTo(expected);
        assertThat(refused(device(option), false)).isEqualTo(expected);
    }

    @Test
    void writtenOverlay_migratesOnlyWhileItRuns() {
        VmNeeds needs = device("--disk /overlay,format=qcow2,backing");
        assertThat(needs.refusal(Action.MIGRATE, true)).isNull();
        assertThat(needs.refusal(Action.MIGRATE, false))
                .isEqualTo("it uses the backing file of /overlay; start the VM first");
    }

    @Test
    void migrationThatChangesWhatAVmUses_warns() {
        assertThat(device("--disk /d,format=raw").warnings(Action.MIGRATE))
                .singleElement()
                .asString()
                .contains("a copy of the disk /d", "'queztl rm' deletes");
        assertThat(network("'hostLoopback':true").warnings(Action.FAIL_OVER)).hasSize(1);
        assertThat(device("--disk /d,format=raw,ro").warnings(Action.MIGRATE)).isEmpty();
    }

    @Test
    void specThatCannotRun_opensAndIsRefusedAtItsStart() {
        VmSpec both = spec("'cpus':2,'nodes':{'count':2,'transport':'tls'},'restarts':true");
        assertThatThrownBy(() -> VmNeeds.requireRunnable(both))
                .hasMessage("--on-reboot restart cannot be used with --nodes; leave it out.");
        assertThatThrownBy(() -> VmNeeds.requireRunnable(spec("'timeScale':2,'accelerator':'kvm'")))
                .hasMessageStartingWith("--time-scale needs the software CPU");
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            quoteCharacter = '"',
            value = {
                "'destinations':['example.org','10.0.2.2:80'] | access to 10.0.2.2:80",
                "'destinations':['fd00::a']                   | access to fd00::a",
                "'allowed':['127.0.0.0/8']                    | access to 127.0.0.0/8",
                "'resolvers':['127.0.0.1:5353']               | the DNS server 127.0.0.1",
                "'hostLoopback':true                          | the host's own services",
                "'forwards':[{'host':'127.0.0.1:5432','guestPort':80}] | the port 127.0.0.1:5432",
                "'forwards':[{'host':'0.0.0.0:0','guestPort':80}]      | the port 0.0.0.0:0"
            })
    void networkThatReachesTheHost_isNotImported(String options, String expected) {
        assertThat(Objects.requireNonNull(network(options).against(Action.IMPORT)).what())
                .isEqualTo(expected);
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "",
                "'destinations':['*.example.org:443']",
                "'denied':['10.0.0.0/8'],'restricted':true",
                "'forwards':[{'host':'127.0.0.1:0','guestPort':80}]"
            })
    void networkThatOnlyLeadsOut_isImported(String options) {
        assertThat(network(options).against(Action.IMPORT)).isNull();
    }
}
