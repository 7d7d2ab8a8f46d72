import io.queztl.kvm.KvmProvider;
import io.queztl.machine.cpu.AcceleratorProvider;
import org.jspecify.annotations.NullMarked;

/** The accelerator that has the host's kernel run guests: KVM. */
@NullMarked
module io.queztl.kvm {
    requires static transitive org.jspecify;
    requires transitive io.queztl.machine;
    requires io.queztl.linux;

    provides AcceleratorProvider with
            KvmProvider;
}
