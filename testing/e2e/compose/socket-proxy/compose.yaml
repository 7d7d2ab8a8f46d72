# A proxy that finds its backends by their labels, through the engine's socket.
services:
  proxy:
    image: nginx:1
    command: python3 -u /discover.py
    stop_signal: SIGINT
    ports: ["80"]
    volumes:
      - /var/run/docker.sock:/var/run/docker.sock:ro
      - ./discover.py:/discover.py:ro
  whoami:
    image: nginx:1
    labels:
      proxy.port: "8080"
    configs:
      - source: whoami
        target: /etc/nginx/conf.d/default.conf
configs:
  whoami:
    content: |
      server { listen 8080; return 200 "I am $$hostname"; }
