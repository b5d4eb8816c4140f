"""A test certificate authority, based on the openssl command."""
import pathlib
import subprocess


class IssuedCertificate:
    """The files of one certificate: `both` holds the key and the certificate."""

    def __init__(self, directory, name):
        self.key, self.certificate, self.both = (directory / f"{name}.{kind}.pem" for kind in ("key", "certificate", "both"))


def openssl(*args, stdin=None):
    result = subprocess.run(["openssl", *map(str, args)], input=stdin, capture_output=True, text=True)
    if result.returncode:
        raise AssertionError(f"openssl {args[0]} failed:\n{result.stderr}")


class Authority:
    def __init__(self, directory, days=30, name="Test CA"):
        self.directory = pathlib.Path(directory)
        self.directory.mkdir(parents=True, exist_ok=True)
        self.key, self.certificate = self.directory / "ca.key.pem", self.directory / "ca.pem"
        openssl("req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-days", days, "-subj", f"/CN={name}",
                "-addext", "keyUsage=critical,keyCertSign,cRLSign", "-keyout", self.key, "-out", self.certificate)

    def issue(self, name, days=30, subject=None, file=None):
        """Issues a server and client certificate for host `name`. `file` overrides the base name of its files."""
        issued = IssuedCertificate(self.directory, file or name)
        request, extensions = self.directory / f"{name}.csr", self.directory / f"{name}.ext"
        openssl("req", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-subj", subject or f"/CN={name}",
                "-keyout", issued.key, "-out", request)
        extensions.write_text(f"subjectAltName=DNS:{name},IP:127.0.0.1\n")
        openssl("x509", "-req", "-in", request, "-CA", self.certificate, "-CAkey", self.key, "-CAcreateserial", "-days", days,
                "-extfile", extensions, "-out", issued.certificate)
        issued.both.write_text(issued.key.read_text() + issued.certificate.read_text())
        return issued
