#!/bin/bash
# A Kubernetes node for TestKubelet: containerd, a kubelet and CoreDNS. It runs until its input ends, in the
# test's network namespace and in the control plane's folder. Arguments: the image archives to import.
#
# A kubelet changes its host. So the node has its own mounts, processes and control groups, and sees
# ordinary files in place of the kernel's settings.
set -euo pipefail
address=10.244.0.1

hierarchies() { findmnt -rn -t cgroup,cgroup2 -o TARGET,FSTYPE,FS-OPTIONS; }

# Prints the parent of the node's group: MOUNT TYPE OPTIONS. Version 2 gives no controller to the
# children of a group that has processes.
parent_group() {
    local controllers path
    while IFS=: read -r _ controllers path; do
        if [[ $2 == cgroup && ,$3, == *",$controllers,"* ]]; then echo "$1$path" && return; fi
    done </proc/self/cgroup
    echo "$1"
}

supervise() {
    local mount type options group file groups=()
    while read -r mount type options; do
        group=$(parent_group "$mount" "$type" "$options")/queztl-test-$$
        groups+=("$group")
        mkdir "$group"
        if [[ ,$options, == *,cpuset,* ]]; then
            for file in cpuset.cpus cpuset.mems; do cat "$group/../$file" >"$group/$file"; done
        fi
    done < <(hierarchies)
    (
        for group in "${groups[@]}"; do echo $BASHPID >"$group/cgroup.procs"; done
        exec unshare --mount --uts --ipc --cgroup --pid --fork --kill-child --mount-proc "$0" --inside "$@"
    ) || true
    find "${groups[@]}" -depth -type d -delete
}

isolate() {
    local mount type options setting mounts
    mounts=$(hierarchies)
    while read -r mount type options; do
        umount "$mount"
        mount -t "$type" -o "$options" none "$mount"
        if [ "$type" = cgroup2 ]; then mkdir "$mount/init" && echo $$ >"$mount/init/cgroup.procs"; fi
    done <<<"$mounts"
    for mount in /run /var/lib /var/log; do mount -t tmpfs none $mount; done
    for setting in vm/{overcommit_memory,panic_on_oom} kernel/{panic,panic_on_oops,keys/root_maxkeys,keys/root_maxbytes}; do
        cat "/proc/sys/$setting" >"/run/${setting##*/}"
        mount --bind "/run/${setting##*/}" "/proc/sys/$setting"
    done
    mount --make-rshared /
    hostname node
    ip link add cni0 address 02:00:00:00:00:01 type bridge
    ip address add $address/24 dev cni0
    ip link set cni0 up
}

configure() {
    mkdir cni
    cat >cni/pods.conflist <<END
{"cniVersion": "1.0.0", "name": "pods", "plugins": [{"type": "bridge", "isDefaultGateway": true,
  "ipam": {"type": "host-local", "subnet": "${address%.1}.0/24"}}]}
END
    cat >containerd.toml <<END
version = 2
root = "$PWD/containerd"
disabled_plugins = ["io.containerd.internal.v1.opt", "io.containerd.snapshotter.v1.aufs"]
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "localhost/pause:1"
restrict_oom_score_adj = true
disable_apparmor = true
cni = {bin_dir = "/usr/lib/cni", conf_dir = "$PWD/cni"}
END
    cat >kubelet.yaml <<END
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
authentication: {anonymous: {enabled: true}, webhook: {enabled: false}}
authorization: {mode: AlwaysAllow}
clusterDNS: [$address]
clusterDomain: cluster.local
resolvConf: ""
volumePluginDir: /run/volume-plugins
failSwapOn: false
oomScoreAdj: $(cat /proc/self/oom_score_adj)
evictionHard: {memory.available: 1Mi}
imageGCHighThresholdPercent: 100
END
    # The times are kubeadm's.
    cat >Corefile <<END
.:53 {
    bind $address
    errors
    kubernetes cluster.local in-addr.arpa {
        kubeconfig $KUBECONFIG test
        ttl 30
    }
    cache 30
}
END
}

if [ "${1:-}" != --inside ]; then
    supervise "$@"
    exit
fi
shift
isolate
configure
containerd --config containerd.toml >containerd.log 2>&1 &
timeout 120 sh -c 'until [ -S /run/containerd/containerd.sock ]; do sleep 0.2; done'
for archive; do ctr --namespace k8s.io images import "$archive"; done
coredns -conf Corefile &
kubelet --config kubelet.yaml --kubeconfig "$KUBECONFIG" --root-dir "$PWD/kubelet" --node-ip $address &
cat <&0 >/dev/null &
wait -n
