"""The everyday calls of Docker's SDK for Python. The argument names an image with /bin/busybox."""

import io
import sys
import tarfile
import time
import unittest
import urllib.request

import docker
from docker.errors import APIError, BuildError, ContainerError, ImageNotFound, NotFound

IMAGE = sys.argv.pop()
client = docker.from_env(timeout=600)


def archive(name: str, content: bytes) -> bytes:
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode="w") as tar:
        member = tarfile.TarInfo(name)
        member.size = len(content)
        tar.addfile(member, io.BytesIO(content))
    return out.getvalue()


def extract(chunks, name: str) -> bytes:
    with tarfile.open(fileobj=io.BytesIO(b"".join(chunks))) as tar:
        return tar.extractfile(name).read()


def build(steps: str, **options):
    dockerfile = io.BytesIO(f"FROM {IMAGE}\n{steps}\n".encode())
    return client.images.build(fileobj=dockerfile, rm=True, **options)[0]


class Everyday(unittest.TestCase):
    def tearDown(self):
        for container in client.containers.list(all=True):
            container.remove(force=True)

    def start(self, script: str, **options):
        """Returns a running container once the script has run."""
        command = ["sh", "-c", f"{script}; echo ready; exec sleep 1000"]
        container = client.containers.run(IMAGE, command, detach=True, **options)
        self.assertEqual(next(container.logs(stream=True)), b"ready\n")
        container.reload()
        return container

    def test_system(self):
        self.assertTrue(client.ping())
        self.assertEqual(client.version()["Os"], "linux")
        self.assertEqual(client.info()["Containers"], 0)
        self.assertIn(client.images.get(IMAGE).id, [each["Id"] for each in client.df()["Images"]])

    def test_errors(self):
        self.assertRaises(ImageNotFound, client.images.get, "missing")
        for collection in client.containers, client.networks, client.volumes:
            self.assertRaises(NotFound, collection.get, "missing")
        client.containers.create(IMAGE, name="taken")
        with self.assertRaises(APIError) as conflict:
            client.containers.create(IMAGE, name="taken")
        self.assertEqual(conflict.exception.status_code, 409)

    def test_pull_of_a_missing_image(self):
        registry = IMAGE.split("/")[0]
        with self.assertRaises(NotFound):
            client.api.pull(f"{registry}/missing:2")

    def test_run(self):
        options = {"environment": {"A": "b"}, "working_dir": "/etc", "user": 7, "remove": True}
        printed = client.containers.run(IMAGE, "sh -c 'echo $A $PWD $(id -u)'", **options)
        self.assertEqual(printed, b"b /etc 7\n")
        with self.assertRaises(ContainerError) as failed:
            client.containers.run(IMAGE, "sh -c 'echo out; echo wrong >&2; exit 3'")
        self.assertEqual((failed.exception.exit_status, failed.exception.stderr), (3, b"wrong\n"))

    def test_life_cycle(self):
        since = int(time.time())
        box = self.start("true", labels={"team": "a"})
        self.assertEqual(client.containers.list(filters={"label": "team=a"}), [box])
        self.assertEqual(box.image, client.images.get(IMAGE))
        self.assertIn("sleep 1000", str(box.top()["Processes"]))
        self.assertGreater(box.stats(stream=False)["memory_stats"]["usage"], 0)
        box.rename("renamed")
        box.pause()
        self.assertEqual(client.containers.get("renamed").status, "paused")
        box.unpause()
        box.kill()
        self.assertEqual(box.wait()["StatusCode"], 137)
        self.assertRegex(box.logs(timestamps=True, tail=1), rb"^\d{4}-\S+Z ready\n$")
        self.assertEqual(client.containers.prune()["ContainersDeleted"], [box.id])
        events = client.events(since, int(time.time()) + 2, {"container": box.id}, decode=True)
        actions = {each["Action"] for each in events}
        self.assertLessEqual({"create", "start", "die", "destroy"}, actions)

    def test_exec_and_files(self):
        box = self.start("true")
        result = box.exec_run("sh -c 'echo $A; echo e >&2; exit 4'", environment=["A=o"], demux=True)
        self.assertEqual(tuple(result), (4, (b"o\n", b"e\n")))
        self.assertEqual(box.exec_run("pwd", workdir="/bin", tty=True).output, b"/bin\r\n")
        self.assertIn(box.exec_run("missing").exit_code, (126, 127))
        self.assertTrue(box.put_archive("/etc", archive("note", b"copied")))
        chunks, status = box.get_archive("/etc/note")
        self.assertEqual((extract(chunks, "note"), status["size"]), (b"copied", 6))
        self.assertIn({"Path": "/etc/note", "Kind": 1}, box.diff())
        self.assertEqual(extract(box.export(), "etc/note"), b"copied")
        self.assertEqual(box.commit("committed", "1").history()[0]["Size"], 6)

    def test_network_volume_and_port(self):
        network = client.networks.create("back")
        volume = client.volumes.create("pages")
        shared = {"network": "back", "volumes": {"pages": {"bind": "/www", "mode": "rw"}}}
        script = "echo page >/www/index.html; httpd -h /www"
        web = self.start(script, name="web", ports={"80/tcp": None}, **shared)
        port = web.ports["80/tcp"][0]["HostPort"]
        direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with direct.open(f"http://127.0.0.1:{port}/") as answer:
            self.assertEqual(answer.read(), b"page\n")
        fetch = "sh -c 'wget -qO- http://web/; ls /www'"
        printed = client.containers.run(IMAGE, fetch, remove=True, **shared)
        self.assertEqual(printed, b"page\nindex.html\n")
        network.reload()
        self.assertEqual(network.containers, [web])
        self.assertRaises(APIError, volume.remove)
        web.stop(timeout=1)
        web.remove()
        volume.remove()
        network.remove()

    def test_images(self):
        self.assertIn(IMAGE, client.images.pull(IMAGE).tags)
        image = build("ARG V\nLABEL version=$V\nWORKDIR /app", tag="app:1", buildargs={"V": "2"})
        self.assertEqual(image.labels, {"version": "2"})
        self.assertTrue(image.tag("app", "2"))
        self.assertEqual(client.images.list("app"), [image])
        saved = b"".join(image.save(named=True))
        client.images.remove(image.id, force=True)
        (loaded,) = client.images.load(saved)
        self.assertEqual((loaded.id, loaded.tags), (image.id, ["app:1"]))
        self.assertRaises(BuildError, build, "COPY missing /")

    def test_dangling_images(self):
        tagged = build("LABEL kind=tagged")
        tagged.tag("tagged")
        client.images.remove("tagged")
        self.assertRaises(ImageNotFound, client.images.get, tagged.id)
        dangling = build("LABEL kind=dangling")
        self.assertEqual(client.images.list(filters={"dangling": True}), [dangling])
        pruned = client.images.prune({"label": "kind=dangling"})
        self.assertEqual(pruned["ImagesDeleted"], [{"Deleted": dangling.id}])


unittest.main(warnings="ignore")
