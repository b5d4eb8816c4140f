"""Downloads jars from Maven Central."""
import os
import pathlib
import shutil
import subprocess

POM = """<project xmlns="http://maven.apache.org/POM/4.0.0"><modelVersion>4.0.0</modelVersion>
<groupId>local</groupId><artifactId>local</artifactId><version>1</version><dependencies>{}</dependencies></project>"""
COORDINATES = ("groupId", "artifactId", "version", "classifier")
LOG4J = "org.apache.logging.log4j:log4j-slf4j-impl:2.25.4"


def element(tag, artifact, more=""):
    return f"<{tag}>{''.join(f'<{name}>{part}</{name}>' for name, part in zip(COORDINATES, artifact.split(':')))}{more}</{tag}>"


def download(folder, *artifacts, excluded=()):
    """Puts these artifacts (group:name:version[:classifier]) and all that they need into folder/lib, unless that exists.

    `excluded` (group:name) are left out of what they need.
    """
    folder = pathlib.Path(folder)
    if (folder / "lib").exists():
        return
    folder.mkdir(parents=True, exist_ok=True)
    exclusions = f"<exclusions>{''.join(element('exclusion', each) for each in excluded)}</exclusions>"
    (folder / "pom.xml").write_text(POM.format("".join(element("dependency", each, exclusions) for each in artifacts)))
    partial = folder / f"lib.{os.getpid()}"
    subprocess.run(["mvn", "-q", "-B", "-f", str(folder / "pom.xml"), "dependency:copy-dependencies",
                    f"-DoutputDirectory={partial}"], check=True, stdout=subprocess.DEVNULL)
    try:
        partial.rename(folder / "lib")
    except OSError:  # another process was faster
        shutil.rmtree(partial)


def copy(folder, artifact):
    """Puts a single artifact (group:name:version, or group:name:version:type:classifier) into the folder."""
    subprocess.run(["mvn", "-q", "-B", "dependency:copy", f"-Dartifact={artifact}", f"-DoutputDirectory={folder}"],
                   check=True, stdout=subprocess.DEVNULL, cwd=folder)
