# 'docker compose watch' copies changed pages into the container, and rebuilds it for a new configuration.
services:
  web:
    build: .
    ports: ["80"]
    develop:
      watch:
        - {action: sync, path: ./pages, target: /srv}
        - {action: rebuild, path: ./site.conf}
