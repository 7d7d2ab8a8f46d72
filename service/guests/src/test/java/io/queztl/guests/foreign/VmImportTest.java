package io.queztl.guests.foreign;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.api.spec.Guest;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostProgram;
import io.queztl.images.disk.DiskImage;
import io.queztl.images.disk.ImageFormat;
import io.queztl.images.disk.ImageOptions;
import io.queztl.images.disk.Images;
import io.queztl.testkit.Prerequisites;
import io.queztl.vmm.config.DiskConfig;
import io.queztl.vmm.config.NetConfig;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

@Timeout(300)
class VmImportTest {
    private static final String OVF =
            """
            <?xml version="1.0" encoding="UTF-8"?>
            <Envelope xmlns="http://schemas.dmtf.org/ovf/envelope/1" xmlns:ovf="http://schemas.dmtf.org/ovf/envelope/1"
                xmlns:rasd="http://schemas.dmtf.org/wbem/wscim/1/cim-schema/2/CIM_ResourceAllocationSettingData"
                xmlns:vmw="http://www.vmware.com/schema/ovf">
              <References><File ovf:href="web-disk1.vmdk" ovf:id="file1"/></References>
              <DiskSection><Disk ovf:diskId="vmdisk1" ovf:fileRef="file1"
                ovf:format="http://www.vmware.com/interfaces/specifications/vmdk.html#streamOptimized"/></DiskSection>
              <VirtualSystem ovf:id="vm"><Name>Web server</Name><VirtualHardwareSection>
                <Item><rasd:ResourceType>3</rasd:ResourceType><rasd:VirtualQuantity>2</rasd:VirtualQuantity></Item>
                <Item><rasd:AllocationUnits>byte * 2^20</rasd:AllocationUnits><rasd:ResourceType>4</rasd:ResourceType>
                  <rasd:VirtualQuantity>2048</rasd:VirtualQuantity></Item>
                <Item><rasd:HostResource>ovf:/disk/vmdisk1</rasd:HostResource><rasd:ResourceType>17</rasd:ResourceType></Item>
                <Item><rasd:Address>00:50:56:aa:bb:cc</rasd:Address><rasd:ResourceSubType>VmxNet3</rasd:ResourceSubType>
                  <rasd:ResourceType>10</rasd:ResourceType></Item>
                <Item><rasd:ElementName>USB controller</rasd:ElementName><rasd:ResourceType>23</rasd:ResourceType></Item>
                <vmw:Config ovf:required="false" vmw:key="firmware" vmw:value="efi"/>
              </VirtualHardwareSection></VirtualSystem>
            </Envelope>
            """;

    private static final String DOMAIN =
            """
            <domain type='kvm'><name>db</name><uuid>c7a5fdbd-edaf-9455-926a-d65c16db1809</uuid>
              <memory unit='KiB'>1048576</memory><vcpu placement='static' current='2'>4</vcpu>
              <os><type arch='x86_64' machine='pc-q35-7.2'>hvm</type></os>
              <devices>
                <disk type='file' device='cdrom'><target dev='sda' bus='sata'/><readonly/></disk>
                <disk type='file' device='disk'><driver name='qemu' type='raw'/>
                  <source file='/var/lib/libvirt/images/data.raw'/><target dev='vda' bus='virtio'/><serial>one</serial></disk>
                <interface type='network'><mac address='52:54:00:12:34:56'/><model type='virtio'/></interface>
                <tpm model='tpm-crb'/>
              </devices>
            </domain>
            """;

    private static final String PROXMOX =
            """
            #a note
            boot: order=scsi1;ide2;net0
            cores: 2
            ide2: none,media=cdrom
            memory: 4096
            name: shop
            net0: virtio=BC:24:11:0A:0B:0C,bridge=vmbr0,firewall=1
            scsi0: local-lvm:vm-100-disk-0,iothread=1,size=32G
            scsi1: local:100/data.raw,serial=boot,size=1M
            smbios1: uuid=0f1e2d3c-4b5a-4978-8796-a5b4c3d2e1f0
            sockets: 2

            [before]
            memory: 512
            """;

    @TempDir Path folder = Path.of("");
    private final Home home = new Home(Map.of("PATH", "/usr/bin:/bin"));
    private final byte[] data = new byte[1 << 20];
    private Path target = Path.of("");
    private List<String> losses = List.of();
    private final List<String> progress = new ArrayList<>();

    @BeforeEach
    void writeDisk() throws IOException {
        Prerequisites.require(HostProgram.find("qemu-img", home) != null, "qemu-img");
        Arrays.fill(data, 70_000, 300_000, (byte) 7);
        Files.write(folder.resolve("data.raw"), data);
    }

    private void sh(String script) throws Exception {
        Process shell =
                new ProcessBuilder("sh", "-ec", script)
                        .directory(folder.toFile())
                        .redirectErrorStream(true)
                        .start();
        String output = new String(shell.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        assertThat(shell.waitFor()).as(output).isZero();
    }

    private VmSpec imported(String file) throws Exception {
        target = Files.createTempDirectory(folder, "vm");
        try (VmImport vm = VmImport.open(home, folder.resolve(file), null)) {
            losses = vm.losses();
            return vm.write(target, null, List.of(), progress::add)
                    .name(vm.name())
                    .cpus((int) vm.cpus())
                    .memoryBytes(vm.memoryBytes())
                    .build();
        }
    }

    private void assertData(VmSpec spec) throws IOException {
        byte[] read = new byte[data.length];
        try (DiskImage disk =
                Images.open(
                        target.resolve(spec.devices(DiskConfig.class).getFirst().location()),
                        ImageFormat.QCOW2,
                        ImageOptions.READ_ONLY)) {
            disk.read(0, MemorySegment.ofArray(read));
        }
        assertThat(read).isEqualTo(data);
    }

    private void assertRefused(String file, String reason) {
        assertThatThrownBy(() -> imported(file))
                .isInstanceOf(IOException.class)
                .hasMessageContaining(reason);
    }

    private static String summary(VmSpec spec) {
        return "%s %d %d %s %s"
                .formatted(
                        spec.name(),
                        spec.cpus(),
                        spec.memoryBytes() >> 20,
                        ((Guest.Firmware) spec.guest()).firmware(),
                        spec.devices(NetConfig.class).getFirst().mac());
    }

    @Test
    void ova_givesItsSizeFirmwareAddressAndData_unlessItIsDamaged() throws Exception {
        Files.writeString(folder.resolve("web.ovf"), OVF);
        sh(
                """
                qemu-img convert -O vmdk -o subformat=streamOptimized data.raw web-disk1.vmdk
                sha256sum --tag web.ovf web-disk1.vmdk | sed 's/ (/(/; s/ =/=/' >web.mf
                tar cf web.ova web.ovf web.mf web-disk1.vmdk
                head -c 30000 web.ova >short.ova
                tar cf lacking.ova web.ovf
                echo x >>web-disk1.vmdk
                tar cf changed.ova web.ovf web.mf web-disk1.vmdk
                """);

        VmSpec spec = imported("web.ova");

        assertThat(summary(spec)).isEqualTo("Web-server 2 2048 ovmf 00:50:56:aa:bb:cc");
        assertData(spec);
        assertThat(String.join("\n", losses))
                .contains("USB controller", "VmxNet3", "UEFI boot entries");
        assertRefused("short.ova", "not a complete tar archive");
        assertRefused("lacking.ova", "lacks its file 'web-disk1.vmdk'");
        assertRefused("changed.ova", "does not match the checksum");
    }

    @Test
    void diskOfEachFormat_keepsItsData() throws Exception {
        for (String format : List.of("vmdk", "vhdx", "vdi", "qcow2")) {
            sh("qemu-img convert -O %s data.raw one.%1$s".formatted(format));
            VmSpec spec = imported("one." + format);
            assertThat(summary(spec)).isEqualTo("one 1 1024 seabios null");
            assertData(spec);
        }
    }

    @Test
    void diskWithAnEfiPartition_getsUefi_unlessGrubBootsItByBios() throws Exception {
        Prerequisites.require(Files.exists(Path.of("/usr/sbin/sfdisk")), "sfdisk");
        sh(
                """
                truncate -s 8M both.raw
                printf 'label: gpt\\n,1M,21686148-6449-6E6F-744E-656564454649\\n,1M,uefi\\n' |
                    /usr/sbin/sfdisk -q both.raw
                """);
        assertThat(summary(imported("both.raw"))).contains(" ovmf ");
        assertThat(progress)
                .as("without a file system")
                .anyMatch(line ->
                        line.contains("warning: cannot read the first disk's EFI partition"));
        sh("printf 'boot code' | dd of=both.raw conv=notrunc");
        assertThat(summary(imported("both.raw"))).contains(" seabios ");
    }

    @Test
    void libvirtAndProxmox_findTheirDisksByName() throws Exception {
        Files.writeString(folder.resolve("db.xml"), DOMAIN);
        VmSpec db = imported("db.xml");
        assertThat(summary(db)).isEqualTo("db 2 1024 seabios 52:54:00:12:34:56");
        assertThat(String.join("\n", losses)).contains("cdrom", "tpm").doesNotContain("VirtIO");
        assertData(db);

        Files.writeString(folder.resolve("100.conf"), PROXMOX);
        assertRefused("100.conf", "'vm-100-disk-0' is not in");
        Files.write(folder.resolve("vm-100-disk-0"), new byte[4096]);
        VmSpec shop = imported("100.conf");
        assertThat(summary(shop)).isEqualTo("shop 4 4096 seabios bc:24:11:0a:0b:0c");
        assertThat(shop.devices(DiskConfig.class))
                .map(DiskConfig::serial)
                .containsExactly("boot", "");
        assertData(shop);
    }

    @Test
    void sourceThatNamesAnotherFile_isRefused() throws Exception {
        sh(
                """
                qemu-img convert -O vmdk data.raw base.vmdk
                qemu-img create -q -f vmdk -b base.vmdk -F vmdk child.vmdk
                qemu-img create -q -f vmdk -o subformat=monolithicFlat list.vmdk 1M
                qemu-img create -q -f qcow2 -b data.raw -F raw child.qcow2
                head -c 70000 /dev/zero >zero.vdi
                ln -s data.raw link.raw
                mkdir inner
                """);
        Files.writeString(folder.resolve("up.ovf"), OVF.replace("web-disk1.vmdk", "../base.vmdk"));
        Files.writeString(folder.resolve("link.xml"), DOMAIN.replace("data.raw", "link.raw"));
        Files.writeString(
                folder.resolve("inner/path.xml"),
                DOMAIN.replace("/var/lib/libvirt/images", folder.toString()));
        Files.writeString(
                folder.resolve("entity.xml"),
                "<!DOCTYPE domain [<!ENTITY x SYSTEM 'data.raw'>]>" + DOMAIN);
        Files.writeString(
                folder.resolve("huge.xml"), DOMAIN.replace("1048576", "99999999999999999"));

        assertRefused("child.vmdk", "only the changes");
        assertRefused("list.vmdk", "names other files");
        assertRefused("child.qcow2", "backing");
        assertRefused("zero.vdi", "qemu-img has failed");
        assertRefused("up.ovf", "not one file beside it");
        assertRefused("link.xml", "--disks");
        assertRefused("inner/path.xml", "--disks");
        assertRefused("entity.xml", "DOCTYPE");
        assertRefused("huge.xml", "no valid amount");
    }
}
