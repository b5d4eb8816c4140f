"""Named profiles and -X (docs/command-line.md#profiles)."""
import json
import stat

import pytest

from tests.harness.checks import check, equal, eventually
from tests.harness.command import at_terminal, moldau, run

pytestmark = pytest.mark.moldau_only("tests the command, not the broker")

PASSWORD = 'hünter2 "\\'


@pytest.fixture(autouse=True)
def own_profiles(world, monkeypatch):
    monkeypatch.setenv("XDG_CONFIG_HOME", str(world.directory / "config"))
    for variable in ("MOLDAU_PROFILE", "MOLDAU_BOOTSTRAP_SERVER", "MOLDAU_COMMAND_CONFIG"):
        monkeypatch.delenv(variable, raising=False)


def test_precedence(world, monkeypatch):
    """The command line wins over the environment, and that over `profile use`."""
    def unreachable(arguments=""):
        return run(f"topic list --timeout 50ms {arguments}", code=3).stderr

    port = {name: world.port + number for number, name in enumerate(("used", "exported", "named", "plain"))}
    address = {name: f"127.0.0.1:{number}" for name, number in port.items()}
    for name in ("used", "exported", "named"):
        run(f"profile create {name} -b {address[name]}")
    run("profile use used")
    check("profile used" in (error := unreachable()) and address["used"] in error, error)
    for arguments in (f"-b {address['plain']}", f"-X brokers={address['plain']}"):
        check("profile" not in (error := unreachable(arguments)) and address["plain"] in error, error)
    monkeypatch.setenv("MOLDAU_BOOTSTRAP_SERVER", address["plain"])
    check("profile" not in (error := unreachable()) and address["plain"] in error, error)
    check("overrides" in run("profile use used").stderr, "no warning that the environment wins")
    monkeypatch.setenv("MOLDAU_PROFILE", "exported")
    check("both MOLDAU_PROFILE and MOLDAU_BOOTSTRAP_SERVER" in run("topic list", code=2).stderr, "the conflict is not reported")
    run("storage random-uuid")
    check(address["named"] in (error := unreachable("--profile named")), error)
    check("profile named" in (error := unreachable(f"--profile named -b {address['used']}")) and address["used"] in error, error)
    monkeypatch.delenv("MOLDAU_BOOTSTRAP_SERVER")
    check(address["exported"] in (error := unreachable()), error)
    monkeypatch.setenv("MOLDAU_PROFILE", "")
    check("no profile is selected" in run("profile show", code=2).stderr, "an empty variable selects a profile")


def test_life_cycle(world):
    check("no profiles" in run("profile list").stdout, "the empty list")
    run(f"profile create staging -b {world.bootstrap}")
    check("--replace" in run("profile create staging -b other:1", code=1).stderr, "the profile was overwritten")
    run("profile create ../escape -b other:1", code=2)
    run("profile create empty", code=2)
    check("Did you mean staging?" in run("topic list --profile stagin", code=2).stderr, "no suggestion")
    run("profile use staging")
    equal(json.loads(run("profile list --json").stdout), [{"profile": "staging", "selected": True, "brokers": world.bootstrap}], "the list")
    world.create("orders")
    code, shown = at_terminal("topic delete orders", "n")
    check(code == 1 and f"Cluster: profile staging ({world.bootstrap})" in shown, shown)
    equal(run("topic delete orders").stderr, f"Cluster: profile staging ({world.bootstrap})\n", "what a script is told")
    equal(run("topic delete orders --if-exists --json").stderr, "", "what a script that reads JSON is told")
    run("profile use --none")
    run("profile show", code=2)
    run("profile use staging")
    check("now use no profile" in run("profile delete staging").stdout, "the deleted profile is still selected")
    equal(list((world.directory / "config").rglob("*.*")), [], "files")


def test_credentials(world):
    """A profile logs in, is private, and is never shown with its secrets."""
    node = world.node = world.new_node(sasl_enabled_mechanisms="SCRAM-SHA-512")
    address = f"127.0.0.1:{world.port}"
    node.properties["listeners"] += f",LOGIN://{address}"
    node.properties["advertised.listeners"] += f",LOGIN://{address}"
    node.properties["listener.security.protocol.map"] += ",LOGIN:SASL_PLAINTEXT"
    node.start()
    moldau(world, "user add alice", PASSWORD)
    run(f"profile create prod -b {address} --user alice --schema-registry https://bob:hunter3@registry -X basic.auth.user.info=bob:hunter4", PASSWORD)
    file = world.directory / "config/moldau/profiles/prod.properties"
    equal(stat.S_IMODE(file.stat().st_mode), 0o600, "the file's mode")

    def logs_in():
        try:
            return run("topic list --profile prod").stderr == ""
        except AssertionError:
            return False
    eventually(logs_in, "the profile logs in without warnings")
    run(f"topic list -b {address} -X sasl.username=alice -X 'sasl.password={PASSWORD}'")
    shown = "".join(run(f"profile {arguments}").stdout for arguments in ("show prod", "show prod --json", "list", "list --json"))
    check("registry" in shown and "SASL_PLAINTEXT" in shown and "nter" not in shown.replace(str(world.directory), ""), shown)


def test_import_keeps_variables_and_finds_files(world):
    (world.directory / "client.properties").write_text("bootstrap.servers=a:1\nssl.truststore.location=ca.jks\nconfig.providers=env\n"
                                                       "ssl.truststore.password=${env:STORE_PASSWORD}\n")
    run("profile create copy -C client.properties", cwd=world.directory)
    text = (world.directory / "config/moldau/profiles/copy.properties").read_text()
    check(f"location={world.directory.resolve()}/ca.jks\n" in text and "password=${env:STORE_PASSWORD}\n" in text, text)


def test_registry_of_a_profile_wins_over_the_environment(world, monkeypatch):
    monkeypatch.setenv("MOLDAU_SCHEMA_REGISTRY", "ftp://invalid")
    nobody = f"127.0.0.1:{world.port}"
    run(f"profile create with -b {nobody} --schema-registry http://{nobody}")
    run(f"profile create without -b {nobody}")
    run("consume orders --timeout 50ms --profile with", code=3)
    check("--schema-registry" in run("consume orders --profile without", code=2).stderr, "the variable is ignored")
