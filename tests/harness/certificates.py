"""An authority that issues certificates for a test, with the openssl command."""
import pathlib
import subprocess


class Issued:
    """The files of one certificate: `both` holds the key and the certificate."""

    def __init__(self, folder, name):
        self.key, self.certificate, self.both = (folder / f"{name}.{kind}.pem" for kind in ("key", "certificate", "both"))


def openssl(*words, stdin=None):
    done = subprocess.run(["openssl", *map(str, words)], input=stdin, capture_output=True, text=True)
    if done.returncode:
        raise AssertionError(f"openssl {words[0]} failed:\n{done.stderr}")


class Authority:
    def __init__(self, folder):
        self.folder = pathlib.Path(folder)
        self.folder.mkdir(parents=True, exist_ok=True)
        self.key, self.certificate = self.folder / "ca.key.pem", self.folder / "ca.pem"
        openssl("req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-days", "30", "-subj", "/CN=Test CA",
                "-keyout", self.key, "-out", self.certificate)

    def issue(self, name, days=30, subject=None, file=None):
        """A certificate for the host `name`, for servers and clients. `file`: the name of its files, if another."""
        issued = Issued(self.folder, file or name)
        request, extensions = self.folder / f"{name}.csr", self.folder / f"{name}.ext"
        openssl("req", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-subj", subject or f"/CN={name}",
                "-keyout", issued.key, "-out", request)
        extensions.write_text(f"subjectAltName=DNS:{name},IP:127.0.0.1\n")
        openssl("x509", "-req", "-in", request, "-CA", self.certificate, "-CAkey", self.key, "-CAcreateserial", "-days", days,
                "-extfile", extensions, "-out", issued.certificate)
        issued.both.write_text(issued.key.read_text() + issued.certificate.read_text())
        return issued
