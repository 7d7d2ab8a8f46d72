/**
 * AMD's SVM with nested paging (APM volume 2, chapter 15): a guest that is a hypervisor runs guests
 * of its own. Which of their instructions leave to it, {@link io.queztl.emulator.svm.Intercepts}
 * says; how the CPU goes from one world to the other, {@link io.queztl.emulator.svm.GuestMode}.
 */
@NullMarked
package io.queztl.emulator.svm;

import org.jspecify.annotations.NullMarked;
