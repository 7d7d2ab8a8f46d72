# A development container in the network namespace of its database.
services:
  app:
    image: python:3
    command: python3 -m http.server 8000
    init: true
    working_dir: /workspace
    volumes:
      - .:/workspace:cached
    network_mode: service:db
    cap_add: [SYS_PTRACE]
    security_opt: ["seccomp:unconfined"]
  db:
    image: redis:7
    command: redis-server --bind 127.0.0.1
    restart: unless-stopped
    ports: ["8000"]
    volumes:
      - data:/data
volumes:
  data:
