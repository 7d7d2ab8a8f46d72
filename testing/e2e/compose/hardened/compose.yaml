# A self-hosted service with the usual restrictions, a secret and a hook.
services:
  store:
    image: redis:7
    container_name: vault
    hostname: vault
    command: sh -c 'exec redis-server --dir /tmp --requirepass "$$(cat /run/secrets/password)"'
    user: "1000:1000"
    group_add: ["3000"]
    read_only: true
    tmpfs: ["/tmp:size=16m,mode=1777"]
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    ulimits:
      nofile: {soft: 20000, hard: 40000}
    deploy:
      resources:
        limits: {cpus: "0.9", memory: 256M}
        reservations: {memory: 64M}
    dns_search: home.test
    extra_hosts: ["printer:192.0.2.7"]
    stop_grace_period: 30s
    secrets: [password]
    volumes:
      - /etc/localtime:/etc/localtime:ro
    post_start:
      - command: touch /tmp/started
    healthcheck:
      test: ["CMD-SHELL", "redis-cli -a $$(cat /run/secrets/password) ping | grep PONG"]
      start_period: 1m
      start_interval: 1s
secrets:
  password:
    file: password.txt
