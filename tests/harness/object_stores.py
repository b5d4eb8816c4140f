"""Object stores for tiered storage: a directory, and three S3 servers, each installed on first use.

    store = Minio(world).start()
    node = world.start_node(store.settings())

All have the same methods. Keys are relative to the store's prefix. The world stops a server at teardown.
"""
import datetime
import functools
import hashlib
import hmac
import http.client
import os
import pathlib
import shutil
import ssl
import subprocess
import urllib.parse
from xml.etree import ElementTree

from tests.harness.checks import TIMEOUT, check, eventually
from tests.harness.node import ROOT


@functools.cache
def installed(package, program):
    subprocess.run([ROOT / "tests" / "install", package], check=True)
    return ROOT / "build" / "clients" / package / "bin" / program


class DirectoryStore:
    """While it is stopped, the directory is absent, like one on a share that is not mounted."""

    def __init__(self, world, name="store"):
        self.directory, self.unmounted = world.directory / name, world.directory / f"{name}.unmounted"
        self.unmounted.mkdir()

    def start(self):
        self.unmounted.rename(self.directory)
        return self

    def stop(self):
        self.directory.rename(self.unmounted)

    def restart(self):
        self.stop()
        self.start()

    def settings(self):
        return {"moldau.remote.store": str(self.directory)}

    def list(self, prefix=""):
        """Returns the sorted keys that start with `prefix`."""
        keys = (os.path.relpath(f"{parent}/{name}", self.directory)
                for parent, _, names in os.walk(self.directory) for name in names)
        return sorted(key for key in keys if key.startswith(prefix) and not key.startswith(".moldau-uploads/"))

    def get(self, key):
        """Returns None if the object does not exist."""
        try:
            return (self.directory / key).read_bytes()
        except FileNotFoundError:
            return None

    def put(self, key, data):
        (self.directory / key).parent.mkdir(parents=True, exist_ok=True)
        temporary = self.directory.with_name(f"{self.directory.name}.upload")
        temporary.write_bytes(data)
        temporary.rename(self.directory / key)

    def delete(self, key):
        (self.directory / key).unlink(missing_ok=True)


class S3Server:
    """Takes the ten ports of one node. Subclasses define `command`."""

    # In the form that Garage requires.
    access_key_id = "GK" + "0123456789ab" * 2
    secret_access_key = "0123456789abcdef" * 4
    region = "eu-test-1"

    def __init__(self, world, bucket="tiers", prefix="cluster/"):
        self.port, self.bucket, self.prefix, self.process = next(world.node_ports), bucket, prefix, None
        self.endpoint = f"http://127.0.0.1:{self.port}"
        self.directory = world.directory / f"{type(self).__name__.lower()}-{self.port}"
        self.directory.mkdir()
        self.is_set_up = False
        world.callback(self.stop)

    def environment(self):
        return {}

    def set_up(self):
        """Runs once, after the first start."""
        self.wait_for(lambda: self.request("PUT", "")[0] in (200, 409), "the bucket is created")

    def start(self):
        """Returns self, once the server stores objects."""
        with open(self.directory / "output.log", "ab") as log:
            self.process = subprocess.Popen(self.command(), cwd=self.directory, stdout=log, stderr=log,
                                            env={**os.environ, "HOME": str(self.directory), **self.environment()})
        if not self.is_set_up:
            self.set_up()
            self.is_set_up = True
        self.wait_for(lambda: self.request("PUT", "/ready", body=b"ready")[0] == 200, "the server stores an object")
        self.request("DELETE", "/ready")
        return self

    def stop(self):
        """Kills the server. Its objects remain."""
        if self.process:
            self.process.kill()
            self.process.wait(TIMEOUT)
            self.process = None

    def restart(self):
        self.stop()
        self.start()

    def wait_for(self, condition, what):
        def holds():
            check(self.process.poll() is None, f"the server has exited; see {self.directory / 'output.log'}")
            try:
                return condition()
            except (OSError, http.client.HTTPException):
                return False
        return eventually(holds, what)

    def settings(self):
        return {"moldau.remote.store": f"s3://{self.bucket}/{self.prefix}",
                "moldau.remote.store.endpoint": self.endpoint,
                "moldau.remote.store.region": self.region,
                "moldau.remote.store.access.key.id": self.access_key_id,
                "moldau.remote.store.secret.access.key": self.secret_access_key}

    def list(self, prefix=""):
        """Returns the sorted keys that start with `prefix`."""
        keys, query = [], {"list-type": "2", "prefix": self.prefix + prefix}
        while True:
            page = ElementTree.fromstring(self.expect((200,), "GET", "", query)[1])
            keys += [key.text.removeprefix(self.prefix) for key in page.iterfind("{*}Contents/{*}Key")]
            if page.findtext("{*}IsTruncated") != "true":
                return sorted(key for key in keys if not key.endswith("/"))
            query["continuation-token"] = page.findtext("{*}NextContinuationToken")

    def get(self, key):
        """Returns None if the object does not exist."""
        status, body = self.expect((200, 404), "GET", f"/{self.prefix}{key}")
        return body if status == 200 else None

    def put(self, key, data):
        self.expect((200,), "PUT", f"/{self.prefix}{key}", body=data)

    def delete(self, key):
        self.expect((204, 404), "DELETE", f"/{self.prefix}{key}")

    def expect(self, statuses, method, path, query=None, body=b""):
        status, response = self.request(method, path, query, body)
        check(status in statuses, f"{method} {path}: {status} {response[:500]}")
        return status, response

    def connect(self):
        return http.client.HTTPConnection("127.0.0.1", self.port, timeout=TIMEOUT)

    def request(self, method, path, query=None, body=b""):
        """Sends a request with Signature Version 4 for `path` below the bucket. Returns the status and the body."""
        path = urllib.parse.quote(f"/{self.bucket}{path}")
        query = urllib.parse.urlencode(sorted((query or {}).items()), quote_via=urllib.parse.quote)
        now = datetime.datetime.now(datetime.UTC).strftime("%Y%m%dT%H%M%SZ")
        digest, scope = hashlib.sha256(body).hexdigest(), f"{now[:8]}/{self.region}/s3/aws4_request"
        headers = {"host": f"127.0.0.1:{self.port}", "x-amz-content-sha256": digest, "x-amz-date": now}
        names = ";".join(headers)
        canonical = "\n".join([method, path, query, *map(":".join, headers.items()), "", names, digest])
        key = f"AWS4{self.secret_access_key}".encode()
        for text in (*scope.split("/"), f"AWS4-HMAC-SHA256\n{now}\n{scope}\n{hashlib.sha256(canonical.encode()).hexdigest()}"):
            key = hmac.digest(key, text.encode(), "sha256")
        headers["authorization"] = (f"AWS4-HMAC-SHA256 Credential={self.access_key_id}/{scope}, SignedHeaders={names}, "
                                    f"Signature={key.hex()}")
        connection = self.connect()
        try:
            connection.request(method, f"{path}?{query}" if query else path, body, headers)
            response = connection.getresponse()
            return response.status, response.read()
        finally:
            connection.close()


class Minio(S3Server):
    """Serves HTTPS if it is given an Authority (certificates.py). `host` is the name in its certificate; with any but
    the default, it listens on all addresses.
    """

    def __init__(self, world, authority=None, host="localhost", **options):
        super().__init__(world, **options)
        self.authority, self.address = authority, "127.0.0.1" if host == "localhost" else ""
        if authority:
            issued, certificates = authority.issue(host), self.directory / ".minio" / "certs"
            certificates.mkdir(parents=True)
            shutil.copy(issued.key, certificates / "private.key")
            shutil.copy(issued.certificate, certificates / "public.crt")
            self.endpoint = f"https://127.0.0.1:{self.port}"

    def connect(self):
        if not self.authority:
            return super().connect()
        context = ssl.create_default_context(cafile=self.authority.certificate)
        return http.client.HTTPSConnection("127.0.0.1", self.port, timeout=TIMEOUT, context=context)

    def command(self):
        return [installed("minio", "minio"), "server", "--quiet", "--address", f"{self.address}:{self.port}", self.directory / "data"]

    def environment(self):
        return {"MINIO_ROOT_USER": self.access_key_id, "MINIO_ROOT_PASSWORD": self.secret_access_key,
                "MINIO_SITE_REGION": self.region, "MINIO_BROWSER": "off", "MINIO_UPDATE": "off",
                "MINIO_CALLHOME_ENABLE": "off", "MINIO_CI_CD": "on"}  # the last one saves memory


class SeaweedFs(S3Server):
    """Slow to start: for about 20 seconds, it holds back every PUT but the very first."""

    def command(self):
        ports = [f"-{part}.{kind}" for part in ("s3", "master", "volume", "filer") for kind in ("port", "port.grpc")]
        return [installed("seaweedfs", "weed"), "server", f"-dir={self.directory}", "-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-s3",
                *(f"{option}={self.port + index}" for index, option in enumerate(ports)), "-s3.port.iceberg=0",
                "-s3.localSocket=s3.socket", "-filer.localSocket=filer.socket", "-master.telemetry=false",
                "-master.volumeSizeLimitMB=1024",
                "-volume.max=100", "-volume.minFreeSpace=0"]

    def environment(self):
        return {"AWS_ACCESS_KEY_ID": self.access_key_id, "AWS_SECRET_ACCESS_KEY": self.secret_access_key}

    def set_up(self):
        super().set_up()
        self.wait_for(lambda: self.request("PUT", "/ready", body=b"first")[0] == 200, "the first PUT succeeds")

    def stop(self):
        super().stop()
        for port in range(self.port, self.port + 8):  # no option moves these sockets
            for path in pathlib.Path("/tmp").glob(f"seaweedfs-*-grpc-{port}.sock"):
                path.unlink()


class Garage(S3Server):
    def command(self):
        (self.directory / "garage.toml").write_text(f"""
            metadata_dir = "{self.directory}/metadata"
            data_dir = "{self.directory}/data"
            db_engine = "sqlite"
            replication_factor = 1
            compression_level = "none"
            rpc_bind_addr = "127.0.0.1:{self.port + 1}"
            rpc_public_addr = "127.0.0.1:{self.port + 1}"
            rpc_secret = "{self.secret_access_key}"
            [s3_api]
            s3_region = "{self.region}"
            api_bind_addr = "127.0.0.1:{self.port}"
            """)
        return [installed("garage", "garage"), "-c", "garage.toml", "server"]

    def environment(self):
        return {"RUST_LOG": "warn"}

    def admin(self, *arguments):
        done = subprocess.run([installed("garage", "garage"), "-c", "garage.toml", *arguments], cwd=self.directory,
                              capture_output=True, text=True, timeout=TIMEOUT)
        check(done.returncode == 0, f"garage {' '.join(arguments)}: {done.stderr}")
        return done.stdout

    def set_up(self):
        self.wait_for(lambda: self.request("GET", ""), "Garage responds")
        node = self.admin("node", "id", "--quiet").partition("@")[0]
        self.admin("layout", "assign", "--zone", "test", "--capacity", "100G", node)
        self.admin("layout", "apply", "--version", "1")
        self.admin("key", "import", "--yes", self.access_key_id, self.secret_access_key)
        self.admin("bucket", "create", self.bucket)
        self.admin("bucket", "allow", "--read", "--write", "--key", self.access_key_id, self.bucket)
