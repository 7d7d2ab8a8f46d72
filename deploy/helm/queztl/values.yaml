# The image of './dev image', in a registry that the cluster can reach.
image:
  repository: localhost/queztl
  tag: latest
  pullPolicy: IfNotPresent
imagePullSecrets: []

# The number of nodes, unless autoscaling is enabled.
replicas: 3

# A Secret whose key 'secret' has 24 random characters or more. If empty, the chart creates one at
# the installation; tools that only render the chart would create a new one each time.
existingSecret: ""

# A node offers its limits to VMs; without one, it offers its host's CPUs or memory.
resources:
  requests: {cpu: "2", memory: 4Gi}
  limits: {cpu: "2", memory: 4Gi}

# Each node's volume for its membership, VMs and images.
storage:
  size: 20Gi
  # Empty for the default class.
  className: ""

# How long the VMs of a stopping pod may migrate. The pod gets another minute to shut down the rest.
drainSeconds: 240

# Lets Kubernetes evict only one node at a time.
disruptionBudget: true

autoscaling:
  enabled: false
  minReplicas: 3
  maxReplicas: 9
  # Of the requested CPUs.
  cpuPercent: 70

networkPolicy:
  # Only the release's pods reach the cluster's ports, 7450 to 7499.
  enabled: true
  # The pods, and so their guests, reach only each other, DNS, public addresses and what 'egress' allows.
  restrictEgress: false
  # Further egress rules, such as for Ceph or a private registry.
  egress: []

kvm:
  # The resource by which a device plugin offers /dev/kvm, such as devices.kubevirt.io/kvm.
  resource: ""
  # The id of the hosts' group that may open the device, unless all users may.
  group: null

# Options of 'queztl daemon', such as [--log, json].
daemonArgs: []
# Further variables, volumes and mounts of the pods, such as Ceph's configuration.
env: []
volumes: []
volumeMounts: []

# The user and group. Set it to null where the platform assigns them, as OpenShift does.
user: 10001
clusterDomain: cluster.local
nodeSelector: {}
tolerations: []
# If empty, the pods prefer different hosts.
affinity: {}
