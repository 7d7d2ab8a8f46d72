# Three tiers in two networks, with replicas, an alias and a static address.
x-service: &service
  restart: unless-stopped
  logging:
    driver: json-file
    options: {max-size: 10m, max-file: "3"}

services:
  web:
    <<: *service
    image: nginx:1
    ports: ["127.0.0.1:18080-18099:80"]
    volumes:
      - {type: bind, source: ./nginx.conf, target: /etc/nginx/conf.d/default.conf, read_only: true}
    networks: [front]
    depends_on:
      api: {condition: service_healthy, restart: true}
  api:
    <<: *service
    build: api
    env_file: api.env
    deploy:
      replicas: 2
    networks: [front, back]
    depends_on: [cache]
  cache:
    <<: *service
    image: redis:7
    sysctls:
      net.core.somaxconn: 1024
    networks:
      back:
        aliases: [counter]
        ipv4_address: 172.28.0.10

networks:
  front:
  back:
    internal: true
    ipam:
      config:
        - subnet: 172.28.0.0/24
