package io.queztl.e2e.guests;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.e2e.support.Queztl;

/** The agent of a guest with systemd. */
interface SystemdAgent {
    Queztl.Result exec(String script) throws Exception;

    /** It survives the OOM killer and a change of target, and is restarted if it is killed. */
    static void check(SystemdAgent agent) throws Exception {
        String running = "systemctl is-active -q queztl-agent && echo $PPID";
        String unlimited = "grep -qx max /sys/fs/cgroup$(cut -d: -f3 /proc/$$/cgroup)/pids.max";
        String pid = agent.exec(unlimited + " && echo $PPID").out();
        assertThat(pid).matches("\\d+\n");
        String outOfMemory =
                "echo 1000 >/proc/$$/oom_score_adj; echo f >/proc/sysrq-trigger; exec sleep 60";
        assertThat(agent.exec(outOfMemory).status()).isEqualTo(137);
        assertThat(agent.exec("systemctl isolate multi-user.target").status()).isZero();
        assertThat(agent.exec(running).out()).isEqualTo(pid);
        assertThat(agent.exec("kill -KILL $PPID").err()).contains("the command was lost");
        assertThat(agent.exec(running).out()).matches("\\d+\n").isNotEqualTo(pid);
    }
}
