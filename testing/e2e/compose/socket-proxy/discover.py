"""Configures nginx for the containers with the label proxy.port, whenever one starts or ends."""
import subprocess

import docker

LABEL = "proxy.port"
engine = docker.from_env()


def configure():
    servers = "".join(
        f"server {network['IPAddress']}:{container.labels[LABEL]};"
        for container in engine.containers.list(filters={"label": LABEL}, ignore_removed=True)
        for network in container.attrs["NetworkSettings"]["Networks"].values()
    )
    with open("/etc/nginx/conf.d/default.conf", "w") as file:
        if servers:
            file.write("upstream all { %s } server { location / { proxy_pass http://all; } }" % servers)


events = engine.events(filters={"type": "container", "event": ["start", "die"], "label": LABEL})
configure()
subprocess.run(["nginx"], check=True)
for _ in events:
    configure()
    subprocess.run(["nginx", "-s", "reload"], check=True)
