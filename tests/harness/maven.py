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


def download(directory, *artifacts, excluded=()):
    """Downloads the artifacts (group:name:version[:classifier]) and their dependencies into directory/lib, unless it
    exists.

    `excluded` lists transitive dependencies (group:name) to omit.
    """
    directory = pathlib.Path(directory)
    if (directory / "lib").exists():
        return
    directory.mkdir(parents=True, exist_ok=True)
    exclusions = f"<exclusions>{''.join(element('exclusion', each) for each in excluded)}</exclusions>"
    (directory / "pom.xml").write_text(POM.format("".join(element("dependency", each, exclusions) for each in artifacts)))
    partial = directory / f"lib.{os.getpid()}"
    subprocess.run(["mvn", "-q", "-B", "-f", str(directory / "pom.xml"), "dependency:copy-dependencies",
                    f"-DoutputDirectory={partial}"], check=True, stdout=subprocess.DEVNULL)
    try:
        partial.rename(directory / "lib")
    except OSError:  # another process won the race
        shutil.rmtree(partial)


def copy(directory, artifact):
    """Downloads a single artifact (group:name:version, or group:name:version:type:classifier) into the directory."""
    subprocess.run(["mvn", "-q", "-B", "dependency:copy", f"-Dartifact={artifact}", f"-DoutputDirectory={directory}"],
                   check=True, stdout=subprocess.DEVNULL, cwd=directory)
