// The example of docs/use/java.md, whose transcript runs it.
import io.queztl.MiB;
import io.queztl.Vm;

void main() {
    try (Vm vm = Vm.builder().memory(MiB.of(256)).build().boot()) {
        IO.print(vm.exec("uname", "-sm").output());
    }
}
