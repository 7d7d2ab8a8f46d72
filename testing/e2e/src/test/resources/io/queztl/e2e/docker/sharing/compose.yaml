# The styles of everyday compose files: a sidecar, a client of the engine's socket, fixed addresses,
# and a volume on a folder.
version: "2.4"
services:
  db:
    image: ${IMAGE}
    command: httpd -f -p 127.0.0.1:5432 -h /data
    volumes: [data:/data]
    ports: ["127.0.0.1::8080"]
    networks:
      default:
        ipv4_address: 10.77.0.2
  app:
    image: ${IMAGE}
    network_mode: service:db
    command: httpd -f -p 8080 -h /data
    volumes_from: ["db:ro"]
  proxy:
    image: ${IMAGE}
    command: sleep 1000
    dns_search: lab.test
    volumes:
      - /var/run/docker.sock:/var/run/docker.sock:ro
      # The host's curl and its libraries.
      - /usr:/usr:ro
      - /lib:/lib:ro
      - /lib64:/lib64:ro
volumes:
  data:
    driver_opts: {type: none, o: bind, device: "${DATA}"}
networks:
  default:
    ipam:
      config:
        - subnet: 10.77.0.0/24
          ip_range: 10.77.0.128/25
          aux_addresses: {printer: 10.77.0.128}
