package io.queztl.guests.identity;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.api.VmDefinition;
import io.queztl.api.spec.CloudInit;
import io.queztl.api.spec.FirstBoot;
import io.queztl.api.spec.Guest;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.CommandException;
import io.queztl.base.files.Home;
import io.queztl.devices.net.MacAddress;
import io.queztl.images.disk.ImageFormat;
import io.queztl.store.vm.StoredDefinition;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmStore;
import io.queztl.vmm.builder.StationAddresses;
import io.queztl.vmm.config.DeviceConfig;
import io.queztl.vmm.config.DiskConfig;
import io.queztl.vmm.config.MachineIdentity;
import io.queztl.vmm.config.NetConfig;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class StoredIdentityTest {
    /** As 0.6.0 has written it. */
    private static final String FIXTURE =
            """
            {"version":1,"uuid":"8c5c1f0e-3b1d-3a57-9d0c-5f2f6c1b7a10","devices":[{"key":"disk","slot":2},\
            {"key":"disk","slot":5},{"key":"net user","slot":7,"mac":"06:11:22:33:44:55"},\
            {"key":"net user","slot":8,"mac":"06:11:22:33:44:66"}],"added":1}
            """;

    @TempDir Path folder = Path.of("");

    private Home home() {
        return new Home(Map.of("XDG_DATA_HOME", folder.toString()));
    }

    /** Two disks, the cloud-init disk, and two cards. */
    private VmSpec spec() {
        CloudInit init = new CloudInit(new FirstBoot(List.of(), "box"), null, List.of(), null);
        return VmSpec.builder(new Guest.Firmware("seabios", null, false, init))
                .disk(folder.resolve("a.raw"), ImageFormat.RAW, false)
                .disk(folder.resolve("b.raw"), ImageFormat.RAW, false)
                .device(card())
                .device(card())
                .build();
    }

    private NetConfig card() {
        return NetConfig.parseAny("user", folder);
    }

    private StoredVm create() {
        return StoredDefinition.create(home(), VmStore.newId(), VmDefinition.of(spec()), _ -> {});
    }

    @Test
    void vmOfAnEarlierRelease_keepsItsAddresses_whenItsDiskMoves() throws IOException {
        StoredVm vm = create();
        StationAddresses before = new StationAddresses(spec().devices(DiskConfig.class));
        StoredIdentity identity = new StoredIdentity(home(), vm);

        identity.record();

        List<DeviceConfig> moved = new ArrayList<>(spec().devices());
        moved.replaceAll(each ->
                each instanceof DiskConfig disk ? disk.at(disk.location() + ".moved") : each);
        MachineIdentity after = identity.ofNextBoot(spec().toBuilder().devices(moved).build());
        assertThat(after.macs()).containsExactly(before.next(), before.next());
        assertThat(after.uuid()).isNull();
        assertThat(after.slots()).isEmpty();
    }

    @Test
    void removal_leavesTheOthersTheirSlotsAndAddresses_andANewCardGetsItsOwn() {
        StoredIdentity identity = new StoredIdentity(home(), create());
        List<MacAddress> macs = identity.forRun(spec()).macs();
        identity.fixSlots(spec());
        identity.removed(spec(), 2);
        identity.removed(spec().withoutDevice(2), 0);
        VmSpec after = spec().withoutDevice(2).withoutDevice(0).withDevice(card(), null);
        MacAddress promised = identity.nextMac();
        identity.added(after, 0);

        MachineIdentity machine = identity.ofNextBoot(after);
        assertThat(machine.slots())
                .isEqualTo(Map.of(DiskConfig.class, List.of(3), NetConfig.class, List.of(6, 7)));
        assertThat(machine.macs())
                .containsExactly(macs.getLast(), promised)
                .doesNotContain(macs.getFirst());
    }

    @Test
    void storedFile_opens_andACopyKeepsOnlyItsSlots() throws IOException {
        StoredVm vm = create();
        Files.writeString(vm.folder().resolve("machine.json"), FIXTURE);
        StoredIdentity identity = new StoredIdentity(home(), vm);
        MachineIdentity original = identity.forRun(spec());
        assertThat(original.uuid()).hasToString("8c5c1f0e-3b1d-3a57-9d0c-5f2f6c1b7a10");
        assertThat(original.macs())
                .map(String::valueOf)
                .containsExactly("06:11:22:33:44:55", "06:11:22:33:44:66");
        assertThat(original.slot(NetConfig.class, 1)).isEqualTo(8);

        identity.makeCopy();

        MachineIdentity copy = identity.forRun(spec());
        assertThat(copy.uuid()).isNotNull().isNotEqualTo(original.uuid());
        assertThat(copy.macs())
                .hasSize(2)
                .doesNotHaveDuplicates()
                .doesNotContainAnyElementsOf(original.macs());
        assertThat(copy.slots()).isEqualTo(original.slots());
    }

    @Test
    void damagedFile_stopsTheStart_andSaysWhatToDo() throws IOException {
        StoredVm vm = create();
        for (String text :
                List.of(
                        "{",
                        FIXTURE.replace(":8,", ":7,"),
                        FIXTURE.replace(":8,", ":99,"),
                        FIXTURE.replace("06:", "07:"))) {
            Files.writeString(vm.folder().resolve("machine.json"), text);
            assertThatThrownBy(() -> new StoredIdentity(home(), vm).forRun(spec()))
                    .isInstanceOf(CommandException.class)
                    .hasMessageContaining("restore the file");
        }
    }
}
