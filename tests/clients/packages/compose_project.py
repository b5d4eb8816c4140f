"""Runs the services of a Compose file with runc, the runtime under Docker, each on its own host of a test network.

It covers what decides how the image behaves: variables, commands, users, volumes, inline configs, health checks and
dependencies. Names resolve through /etc/hosts, and ports are not published.
"""
import contextlib
import json
import shlex
import subprocess
import tarfile

from tests.clients.packages.commands import build_directory, run
from tests.harness.checks import TIMEOUT, check, equal, settle
from tests.harness.network import Network


def read_compose_file(path):
    to_json = "import json, sys, yaml; print(json.dumps(yaml.safe_load(open(sys.argv[1]))))"
    return json.loads(run("/usr/bin/python3", "-c", to_json, path).replace("$$", "$"))


def unpack(archive):
    """Returns the root directory and the configuration of an image, which is unpacked once."""
    with tarfile.open(archive) as image:
        manifest = json.load(image.extractfile("manifest.json"))[0]
        root = build_directory() / "unpacked"
        for layer in [] if root.exists() else manifest["Layers"]:
            with tarfile.open(fileobj=image.extractfile(layer)) as content:
                content.extractall(root, numeric_owner=True, filter="fully_trusted")
        return root, json.load(image.extractfile(manifest["Config"]))["config"] | {"Tag": manifest["RepoTags"][0]}


def words(command):
    return shlex.split(command) if isinstance(command, str) else command


def bind(source, target, access="rw"):
    return {"destination": target, "type": "bind", "source": str(source), "options": ["bind", access]}


class Service:
    def __init__(self, project, name, definition, host):
        self.project, self.name, self.definition, self.host = project, name, definition, host
        self.hostname = definition.get("hostname", f"c0ffee{host:06x}")
        self.id, self.bundle = f"{project.network.name}-{name}", project.directory / f"service-{name}"
        self.runc, self.process = ["runc", "--root", project.directory / "runc"], None
        self.environment = definition.get("environment", {})
        if isinstance(self.environment, list):
            self.environment = dict(entry.split("=", 1) for entry in self.environment)

    def mounts(self):
        yield {"destination": "/proc", "type": "proc", "source": "proc"}
        for target in ("/dev", *self.definition.get("tmpfs", [])):
            yield {"destination": target.split(":")[0], "type": "tmpfs", "source": "tmpfs", "options": target.split(":")[1:]}
        yield bind(self.project.directory / "hosts", "/etc/hosts")
        for volume in self.definition.get("volumes", []):
            name, target, *access = volume.split(":")
            source, original = self.project.directory / name, self.project.root / target[1:]
            if not source.exists():  # a new volume inherits the image's directory, or else belongs to root
                run(*(("cp", "-a", original) if original.exists() else ("mkdir",)), source)
            yield bind(source, target, *access)
        for config in self.definition.get("configs", []):
            yield bind(self.project.directory / f"config-{config['source']}", config["target"], "ro")

    def specification(self):
        image, definition = self.project.image, self.definition
        command = words(definition.get("entrypoint", [])) + words(definition.get("command", [])) or image["Cmd"]
        user = {"appuser": "1000:1000", "root": "0"}.get(name := definition.get("user", image["User"]), name)
        uid, _, gid = user.partition(":")
        capabilities = ["CAP_CHOWN", "CAP_DAC_OVERRIDE", "CAP_FOWNER"] if uid == "0" else []
        variables = [f"{key}={value}" for key, value in ({"HOSTNAME": self.hostname} | self.environment).items()]
        network = {"type": "network", "path": f"/run/netns/{self.project.network.namespaces[self.host - 1]}"}
        return {
            "ociVersion": "1.0.2", "hostname": self.hostname, "mounts": list(self.mounts()),
            "root": {"path": "root", "readonly": definition.get("read_only", False)},
            "process": {
                "args": command, "env": image["Env"] + variables, "cwd": image["WorkingDir"],
                "user": {"uid": int(uid), "gid": int(gid or 0)},
                "capabilities": dict.fromkeys(("bounding", "effective", "permitted"), capabilities)
            },
            "linux": {"namespaces": [network, *({"type": kind} for kind in ("pid", "ipc", "uts", "mount"))]},
        }

    def start(self):
        """Starts a new container. Only volumes remain from an earlier one."""
        self.remove()
        self.bundle.mkdir(exist_ok=True)
        run("cp", "-a", self.project.root, self.bundle / "root")
        (self.bundle / "config.json").write_text(json.dumps(self.specification()))
        with open(self.bundle / "container.log", "wb") as log:
            self.process = subprocess.Popen([*self.runc, "run", "--bundle", self.bundle, self.id],
                                            stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def output(self):
        return (self.bundle / "container.log").read_text(errors="replace")

    def execute(self, *command):
        return subprocess.run([*self.runc, "exec", self.id, *command], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, text=True, timeout=TIMEOUT)

    def shell(self, script):
        """Returns the output of a script, whose commands must all succeed."""
        result = self.execute("bash", "-e", "-c", f"trap 'echo \"failed: $BASH_COMMAND\"' ERR\n{script}")
        check(result.returncode == 0, f"in {self.name}: {result.stdout}")
        return result.stdout

    def wait_until_healthy(self, test=None):
        test = test or self.definition.get("healthcheck", {}).get("test", self.project.image["Healthcheck"]["Test"])
        kind, *command = ["CMD-SHELL", test] if isinstance(test, str) else test

        def problem():
            for service in self.project.services.values():
                check(not service.process or not service.process.poll(), service.process and service.output()[-2000:])
            result = self.execute(*(["/bin/sh", "-c"] if kind == "CMD-SHELL" else []), *command)
            return result.returncode and f"{self.name} is unhealthy: {result.stdout}\n{self.output()[-1000:]}"

        settle(problem)

    def wait_for_success(self):
        equal(self.process.wait(TIMEOUT), 0, f"the exit code of {self.name}, after:\n{self.output()[-2000:]}")

    def stop(self):
        run(*self.runc, "kill", self.id, "TERM")
        self.wait_for_success()

    def remove(self):
        while self.process and self.process.poll() is None:  # runc may still be creating the container
            subprocess.run([*self.runc, "kill", self.id, "KILL"], capture_output=True)
            with contextlib.suppress(subprocess.TimeoutExpired):
                self.process.wait(1)
        run("rm", "-rf", self.bundle / "root")


class Project:
    """Every service runs Moldau's image, whichever it names. One called `init` must finish; the others keep running."""
    def __init__(self, world, compose):
        self.directory = world.directory
        self.root, self.image = unpack(world.package("moldau-*-image.tar", "image"))
        self.network = world.enter_context(contextlib.closing(Network(world.port, len(compose["services"]))))
        self.services = {name: Service(self, name, definition, host)
                         for host, (name, definition) in enumerate(compose["services"].items(), 1)}
        self.nodes = [service for name, service in self.services.items() if name != "init"]
        hosts = f"127.0.0.1 localhost\n{self.network.address(0)} host.docker.internal\n"
        for service in self.services.values():
            hosts += f"{self.network.address(service.host)} {service.hostname} {service.name}\n"
            world.callback(service.remove)
        (self.directory / "hosts").write_text(hosts)
        for name, config in compose.get("configs", {}).items():
            (self.directory / f"config-{name}").write_text(config["content"])

    def up(self):
        """Starts the services in the order of the file, and waits until the nodes are healthy and ready."""
        for service in self.services.values():
            for name, dependency in service.definition.get("depends_on", {}).items():
                if dependency["condition"] == "service_healthy":
                    self.services[name].wait_until_healthy()
            service.start()
        for node in self.nodes:
            node.wait_until_healthy()
            node.wait_until_healthy(self.image["Healthcheck"]["Test"])
        if "init" in self.services:
            self.services["init"].wait_for_success()
