package io.queztl.e2e.kvm;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import io.queztl.e2e.support.Launcher;
import io.queztl.e2e.support.Queztl;
import io.queztl.e2e.support.Tool;
import io.queztl.guests.stock.StockGuest;
import io.queztl.testkit.KvmBed;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** An emulated host with a real KVM, in which scripts run {@code queztl} as from its package. */
final class KvmHost {
    private static final String PROLOGUE =
            """
            ln -s /jre /job/package/runtime
            export PATH=/job/package:$PATH QUEZTL_AOT=off QUEZTL_STOCK_DIR=/job/stock TMPDIR=/tmp
            exec </dev/null
            part() { echo "== $1"; }
            """;

    /**
     * Trains an AOT cache for the package $1 with the Java that the script $0 names. The JVM
     * accepts it only at the path of its training, so that is one which the machine can have too.
     */
    private static final String TRAIN =
            """
            place=$(mktemp -d /tmp/kvm-host.XXXXXX)
            trap 'rm -rf "$place"' EXIT
            cp -a "$1" "$place/package"
            ln -s "$("$0" --java)" "$place/package/runtime"
            cd "$place"
            XDG_RUNTIME_DIR=$place XDG_DATA_HOME=$place QUEZTL_AOT=$place QUEZTL_ACCEL=software \\
                timeout 600 package/queztl run -m 128M --exec true
            timeout 600 sh -c 'until [ -s *.aot ]; do sleep 1; done'
            mv *.aot "$1/queztl.aot"
            echo "$place" >"$1/place"
            """;

    private static final String USE_TRAINING =
            """
            if [ -e package/place ]; then
                place=$(cat package/place)/package
                mkdir -p $place; mount --bind package $place
                export PATH=$place:$PATH QUEZTL_AOT= QUEZTL_JAVA_OPTIONS=-XX:TieredStopAtLevel=1
            fi
            """;

    private static final CacheFolder CACHE = CacheFolder.of(new Home(System.getenv()));

    private final Path job;
    private final KvmBed bed;

    private KvmHost(Path job) throws Exception {
        this.job = job;
        bed = new KvmBed(job);
        Path root = Files.createDirectory(job.resolve("package"));
        install(StockGuest.obtain(CACHE, _ -> {}), "debian");
        for (String each : List.of("queztl", "scripts", "target/dist")) {
            Tool.run("cp", "-R", Launcher.ROOT.resolve(each).toString(), root.toString());
        }
        Tool.run("rm", "-r", root.resolve("dist/daemon").toString());
        bed.env("KVM_BED_APPEND", "mitigations=auto");
    }

    /** Returns a host on Queztl's software CPU, with these options for {@code --cpu}. */
    static KvmHost onQueztl(Path job, String cpu) throws Exception {
        KvmHost host = new KvmHost(job);
        host.bed
                .env("KVM_BED_QUEZTL", String.join(" ", Queztl.LAUNCHER.command(List.of())))
                .env("KVM_BED_CPU", "max,+svm," + cpu);
        return host;
    }

    /** Returns a host on QEMU's CPU, with these options for {@code -cpu}. */
    static KvmHost onQemu(Path job, String cpu) throws Exception {
        KvmHost host = new KvmHost(job);
        host.bed
                .env("KVM_BED_QUEZTL", "")
                .env("KVM_BED_CPU", KvmBed.QEMU_WITHOUT_XSAVE + "," + cpu);
        return host;
    }

    /** Returns a host with Intel's VMX, on a CPU model of Bochs. */
    static KvmHost onBochs(Path job, String model) throws Exception {
        KvmHost host = new KvmHost(job).withBochsModel(model);
        host.bed.env("KVM_BED_APPEND", "");
        Path script = Launcher.ROOT.resolve("scripts/kvm-bed.sh");
        Tool.run("sh", "-ec", TRAIN, script.toString(), job.resolve("package").toString());
        return host;
    }

    /** Chooses the CPU for the next runs. */
    KvmHost withBochsModel(String model) {
        bed.onBochs(model);
        return this;
    }

    /**
     * Returns a host on QEMU with an IOMMU, VFIO, and the kernel that has drivers for real devices.
     *
     * @param devices more arguments for QEMU
     */
    static KvmHost withIommu(Path job, String devices) throws Exception {
        KvmHost host = new KvmHost(job);
        StockGuest generic = StockGuest.obtain(CACHE, StockGuest.Flavour.GENERIC, _ -> {});
        host.install(generic, "debian-generic");
        host.bed
                .env("KVM_BED_QUEZTL", "")
                // With two CPUs, QEMU 7.2's machine can lock up before the guest starts.
                .env("KVM_BED_QEMU", "-smp 1 -device intel-iommu,intremap=on " + devices)
                .env("KVM_BED_APPEND", "intel_iommu=on")
                .env("KVM_BED_MODULES", "vfio-pci vfio_iommu_type1 virtio_net");
        return host;
    }

    private void install(StockGuest stock, String name) throws Exception {
        Path folder = Files.createDirectories(job.resolve("stock")).resolve(name);
        Tool.run("cp", "-R", String.valueOf(stock.kernel().getParent()), folder.toString());
    }

    /** Gives the script a file, in its working directory. */
    KvmHost with(Path file, String name) throws IOException {
        Files.copy(file, job.resolve(name), StandardCopyOption.COPY_ATTRIBUTES);
        return this;
    }

    /** Runs a script, and returns what it has printed after each {@code part NAME}. */
    Map<String, String> run(String script) throws Exception {
        KvmBed.Result result = bed.script(PROLOGUE + USE_TRAINING + script);
        System.out.print(result.printed());
        assertThat(result.status()).as(result.printed()).isZero();
        Map<String, String> parts = new HashMap<>();
        for (String part :
                result.printed()
                        .replaceAll("(?m)^(kvm-bed: status|\\[ *[0-9.]+\\]).*\n", "")
                        .split("(?m)^== ", -1)) {
            int end = part.indexOf('\n');
            if (end >= 0) {
                parts.put(part.substring(0, end), part.substring(end + 1));
            }
        }
        return parts;
    }
}
