# A cluster of three nodes without privileges; see docs/use/deploy.md.
x-node: &node
  image: ${QUEZTL_IMAGE:-localhost/queztl:latest}
  environment:
    QUEZTL_CLUSTER_SECRET: ${QUEZTL_CLUSTER_SECRET:?set it to 24 random characters or more}
    QUEZTL_CLUSTER_TIME_SCALE: ${QUEZTL_CLUSTER_TIME_SCALE:-1}
  user: "10001:10001"
  read_only: true
  cap_drop: [ALL]
  security_opt: [no-new-privileges]
  tmpfs: ["/tmp:mode=1777"]
  # What the node offers to VMs, less its own memory.
  cpus: 2
  mem_limit: 4g
  # Four minutes to migrate the VMs, and one to shut down those that stay.
  stop_grace_period: 5m
  restart: unless-stopped
  healthcheck:
    test: [CMD, wget, -q, -O, /dev/null, -Y, "off", "http://127.0.0.1:7440/readyz"]
    interval: 5s
    start_period: 2m

services:
  node1:
    <<: *node
    hostname: node1
    command: cluster serve --address node1 --peers node1,node2,node3 --probes 7440
    volumes: ["node1:/var/lib/queztl"]
  node2:
    <<: *node
    hostname: node2
    command: cluster serve --address node2 --peers node1,node2,node3 --probes 7440
    volumes: ["node2:/var/lib/queztl"]
  node3:
    <<: *node
    hostname: node3
    command: cluster serve --address node3 --peers node1,node2,node3 --probes 7440
    volumes: ["node3:/var/lib/queztl"]

volumes:
  node1:
  node2:
  node3:
