"""Kubelet: stands in for the scheduler and the kubelet. Runs each pod from the image, in namespaces, with a read-only
root and a new address. Implements what the chart uses, except liveness probes and resource limits.
"""
import base64
import contextlib
import json
import os
import re
import shlex
import signal
import subprocess
import tarfile
import threading
import time
import urllib.error
import urllib.request

from tests.clients.packages.commands import run
from tests.clients.packages.kubernetes.control_plane import CORE

ZONES = ("zone-a", "zone-b", "zone-c")  # each has one machine of the same name


class Kubelet:
    def __init__(self, world, api):
        self.world, self.api, self.root = world, api, world.directory / "image"
        self.pods = []  # all that ever existed, oldest first
        self.held_down, self.held_unready = set(), set()  # names of pods that must not start, or become ready
        self.has_zones = True
        self.before_sigterm = lambda name: None
        self.free_hosts = list(range(1, len(world.network.namespaces) + 1))
        self.closing = threading.Event()
        with tarfile.open(world.package("moldau-*-image.tar", "image")) as image:
            manifest = json.load(image.extractfile("manifest.json"))[0]
            self.image_environment = json.load(image.extractfile(manifest["Config"]))["config"]["Env"]
            for layer in manifest["Layers"]:
                with tarfile.open(fileobj=image.extractfile(layer)) as content:
                    content.extractall(self.root, numeric_owner=True, filter="fully_trusted")
        (self.root / "etc/resolv.conf").write_text(f"nameserver {world.network.address(0)}\n")
        (self.root / "etc/hosts").write_text("127.0.0.1 localhost\n")
        for zone in ZONES:
            api.call("POST", "/api/v1/nodes", {"metadata": {"name": zone, "labels": {"topology.kubernetes.io/zone": zone}}})
        api.call("POST", "/api/v1/nodes", {"metadata": {"name": "unlabeled"}})
        thread = threading.Thread(target=self.watch)
        thread.start()
        world.callback(thread.join)
        world.callback(self.closing.set)

    def watch(self):
        while not self.closing.wait(0.5):
            known = {pod.uid: pod for pod in self.pods}
            for item in self.api.get(f"{CORE}/pods")["items"]:
                metadata = item["metadata"]
                if metadata["uid"] in known:
                    known[metadata["uid"]].is_deleted = "deletionTimestamp" in metadata
                elif "nodeName" in item["spec"]:
                    self.pods.append(Pod(self, item))
                else:
                    zone = ZONES[int(metadata["labels"].get("apps.kubernetes.io/pod-index", 0)) % len(ZONES)]
                    machine = {"kind": "Node", "name": zone if self.has_zones else "unlabeled"}
                    self.api.call("POST", f"{CORE}/pods/{metadata['name']}/binding",
                                  {"metadata": {"name": metadata["name"]}, "target": machine})
        for pod in self.pods:
            pod.thread.join()

    def pod(self, prefix):
        """Returns the newest pod whose name starts with `prefix`."""
        return next(pod for pod in reversed(self.pods) if pod.name.startswith(prefix))


class Pod:
    def __init__(self, kubelet, item):
        self.kubelet, self.api, self.network = kubelet, kubelet.api, kubelet.world.network
        self.metadata, self.spec = item["metadata"], item["spec"]
        self.name, self.uid = self.metadata["name"], self.metadata["uid"]
        self.container, = self.spec["containers"]
        self.user = self.spec["securityContext"]["runAsUser"]
        self.host = kubelet.free_hosts.pop(0)
        self.address = self.network.address(self.host)
        self.directory = kubelet.world.directory / f"pod-{len(kubelet.pods):02}-{self.name}"
        self.directory.mkdir()
        self.log = self.directory / "log"
        self.log.touch()
        os.chown(self.log, self.user, self.user)
        self.environment = self.resolve_environment()
        self.process, self.status, self.is_deleted = None, None, False
        self.thread = threading.Thread(target=self.live)
        self.thread.start()

    def live(self):
        while not self.is_deleted and not self.kubelet.closing.wait(0.5):
            if self.is_running() or self.name in self.kubelet.held_down:
                self.report("Running", self.name not in self.kubelet.held_unready and self.probe())
            elif self.process and self.spec["restartPolicy"] == "Never":
                self.report("Failed" if self.process.returncode else "Succeeded", False)
            else:
                self.start()
                self.report("Running", False)
        if self.is_deleted:
            with contextlib.suppress(ProcessLookupError):
                self.terminate()
        self.kill()
        self.kubelet.free_hosts.append(self.host)
        if self.is_deleted:
            with contextlib.suppress(urllib.error.HTTPError):  # the API server removes a finished pod by itself
                self.api.call("DELETE", f"{CORE}/pods/{self.name}", {"gracePeriodSeconds": 0, "preconditions": {"uid": self.uid}})

    def terminate(self):
        deadline = time.monotonic() + self.spec["terminationGracePeriodSeconds"]

        def wait(process):
            while process.poll() is None and time.monotonic() < deadline and not self.kubelet.closing.wait(0.1):
                pass

        if self.is_running() and "lifecycle" in self.container:
            wait(subprocess.Popen([*self.enter(), *self.container["lifecycle"]["preStop"]["exec"]["command"]]))
        if self.is_running() and not self.kubelet.closing.is_set():
            self.kubelet.before_sigterm(self.name)
            os.kill(self.init_pid(), signal.SIGTERM)
            wait(self.process)

    def probe(self):
        if "readinessProbe" not in self.container:
            return True
        probe = self.container["readinessProbe"]["httpGet"]
        port = next(port["containerPort"] for port in self.container["ports"] if port["name"] == probe["port"])
        with contextlib.suppress(OSError), urllib.request.urlopen(f"http://{self.address}:{port}{probe['path']}", timeout=15):
            return True
        return False

    def report(self, phase, is_ready):
        if self.status != (phase, is_ready):
            self.status = phase, is_ready
            condition = {"type": "Ready", "status": str(is_ready), "lastTransitionTime": time.strftime("%FT%TZ", time.gmtime())}
            self.api.call("PATCH", f"{CORE}/pods/{self.name}/status", {"status": {
                "phase": phase, "podIP": self.address, "podIPs": [{"ip": self.address}], "conditions": [condition]}})

    def secret(self, name):
        return {key: base64.b64decode(value).decode() for key, value in self.api.get(f"{CORE}/secrets/{name}")["data"].items()}

    def resolve_environment(self):
        fields = {"metadata.name": self.name, "status.hostIP": self.network.address(0),
                  **{f"metadata.labels['{key}']": value for key, value in self.metadata["labels"].items()}}
        environment = dict(item.split("=", 1) for item in self.kubelet.image_environment) | {"HOSTNAME": self.name}
        for variable in self.container.get("env", ()):
            match variable.get("valueFrom"):
                case {"fieldRef": {"fieldPath": path}}:
                    value = fields.get(path, "")
                case {"secretKeyRef": {"name": name, "key": key}}:
                    value = self.secret(name)[key]
                case _:
                    value = expand(variable.get("value", ""), environment)
            environment[variable["name"]] = value
        return environment

    def volume(self, name):
        """Creates a volume's directory, and returns it."""
        directory, files = self.directory / name, {}
        match next(volume for volume in self.spec["volumes"] if volume["name"] == name):
            case {"persistentVolumeClaim": {"claimName": claim}}:
                directory = self.kubelet.world.directory / claim
            case {"configMap": {"name": source}}:
                files = self.api.get(f"{CORE}/configmaps/{source}")["data"]
            case {"secret": {"secretName": source}}:
                files = self.secret(source)
        directory.mkdir(exist_ok=True)
        for file, text in files.items():
            (directory / file).write_text(text)
        if not files:
            os.chown(directory, self.user, self.user)
        return directory

    def start(self):
        root = self.kubelet.root
        mounts = {"/dev": "/dev", "/proc": "/proc"}
        mounts |= {mount["mountPath"]: self.volume(mount["name"]) for mount in self.container["volumeMounts"]}
        steps = [["hostname", self.name], ["mount", "-o", "bind,ro", root, root]]
        for target, source in mounts.items():
            (root / target[1:]).mkdir(parents=True, exist_ok=True)
            steps.append(["mount", "--rbind", source, root / target[1:]])
        steps.append(["exec", *self.chroot(), *(expand(word, self.environment) for word in self.container["command"])])
        with open(self.log, "ab") as log:
            self.process = subprocess.Popen(
                [*self.network.inside(self.host), "unshare", "--mount-proc", "--uts", "--pid", "--fork", "sh", "-ec",
                 "\n".join(shlex.join(map(str, step)) for step in steps)], stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def chroot(self):
        return ["chroot", f"--userspec={self.user}:{self.user}", self.kubelet.root, "/bin/env", "-i",
                *(f"{key}={value}" for key, value in self.environment.items())]

    def enter(self):
        return ["nsenter", "--all", f"--target={self.init_pid()}", *self.chroot()]

    def execute(self, command):
        """Runs a shell command, like `kubectl exec`."""
        return run(*self.enter(), "sh", "-ec", command)

    def init_pid(self):
        while self.is_running():
            if child := subprocess.run(["pgrep", "--parent", str(self.process.pid)], stdout=subprocess.PIPE).stdout:
                return int(child)
        raise ProcessLookupError(f"{self.name} is not running")

    def is_running(self):
        return self.process is not None and self.process.poll() is None

    def kill(self):
        if self.is_running():
            with contextlib.suppress(ProcessLookupError):
                os.kill(self.init_pid(), signal.SIGKILL)
            self.process.wait()


def expand(text, environment):
    """Replaces $(NAME) and $$, as Kubernetes does in commands and variables."""
    return re.sub(r"\$\$|\$\(([^)]*)\)", lambda found: "$" if found[0] == "$$" else environment.get(found[1], found[0]), text)
