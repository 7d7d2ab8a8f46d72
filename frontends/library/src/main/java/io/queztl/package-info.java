/**
 * Virtual machines for Java programs and their tests:
 *
 * <pre>{@code
 * try (Vm vm = Vm.builder().image("alpine:3.20").publish(80).build().boot()) {
 *     System.out.println(vm.exec("uname", "-a").output());
 * }
 * }</pre>
 *
 * <p>Each VM runs in a process of its own, which ends with the program. Later versions keep this
 * package's public API.
 */
package io.queztl;
