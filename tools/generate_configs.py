#!/usr/bin/env python3
"""Turns schema/configs/* into C++ tables and into docs/configuration.md.

generate_configs.py tables SCHEMA_FOLDER HEADER   writes constexpr tables (the build does this)
generate_configs.py docs SCHEMA_FOLDER PAGE       writes the page for users
generate_configs.py check-docs SCHEMA_FOLDER PAGE fails if `docs` would change the page

The top of schema/configs/broker describes the notation.
"""
import pathlib
import re
import sys
from dataclasses import dataclass, field

TYPES = {"boolean": 1, "string": 2, "int": 3, "short": 4, "long": 5, "double": 6, "list": 7, "class": 8, "password": 9}
STANDINGS = ("effective", "none", "refused", "classes")
UPDATES = {"read-only": "read_only", "per-broker": "per_broker", "cluster-wide": "cluster_wide"}
TABLES = ("broker", "broker_dynamic", "moldau", "topic", "group", "client_metrics", "user_client_quota", "ip_quota")
WITH_UPDATE = ("broker", "broker_dynamic", "moldau")


@dataclass
class Key:
    name: str
    type: str
    default: str | None  # null: None
    required: bool
    allowed: str
    importance: str
    update: str
    standing: str
    description: str
    internal: bool = False
    start_only: bool = False
    synonyms: list = field(default_factory=list)
    broker: list = field(default_factory=list)  # (key, unit)


def read_descriptions(folder):
    lines = [l.split(None, 1) for l in (folder / "descriptions").read_text().splitlines() if l and not l.startswith("#")]
    if [l[0] for l in lines] != sorted({l[0] for l in lines}):
        sys.exit(f"{folder}/descriptions: the keys are not in order, or one appears twice")
    return dict(lines)


def read_table(folder, table):
    keys, descriptions = [], read_descriptions(folder)
    for number, line in enumerate((folder / table).read_text().splitlines(), 1):
        words = line.partition("#")[0].split()
        if not words:
            continue
        where = f"{folder / table}:{number}"
        wanted = 7 if table in WITH_UPDATE else 6
        if len(words) < wanted:
            sys.exit(f"{where}: {len(words)} words, expected at least {wanted}")
        name, kind, default, allowed, importance = words[:5]
        if name not in descriptions:
            sys.exit(f"{where}: {name} has no description: add one to {folder}/descriptions")
        update = words[5] if table in WITH_UPDATE else "cluster-wide"
        standing, extras = words[wanted - 1], words[wanted:]
        if kind not in TYPES or standing not in STANDINGS or update not in UPDATES or importance not in ("high", "medium", "low"):
            sys.exit(f"{where}: invalid type, importance, update mode or standing")
        key = Key(name, kind, None if default in ("null", "required") else "" if default == '""' else default,
                  default == "required", allowed, importance, update, standing, descriptions[name])
        for extra in extras:
            if extra == "internal":
                key.internal = True
            elif extra == "start-only":
                key.start_only = True
            elif extra.startswith("synonyms="):
                key.synonyms = extra[9:].split(",")
            elif extra.startswith("broker="):
                key.broker = [(k.partition(":")[0], k.partition(":")[2] or "same") for k in extra[7:].split(",")]
            else:
                sys.exit(f"{where}: unknown word {extra}")
        keys.append(key)
    if [k.name for k in keys] != sorted(k.name for k in keys):
        sys.exit(f"{folder / table}: the keys are not sorted")
    if len({k.name for k in keys}) != len(keys):
        sys.exit(f"{folder / table}: duplicate key")
    return keys


def read_removed(folder):
    lines = [l.split(None, 2) for l in (folder / "removed").read_text().splitlines() if l and not l.startswith("#")]
    return sorted(tuple(l) for l in lines)


def read_classes(folder):
    """Returns (key, built-in names, advice) for each key that names Java classes."""
    lines = [l.split(None, 2) for l in (folder / "classes").read_text().splitlines() if l and not l.startswith("#")]
    keys = read_table(folder, "broker")
    marked = [k.name for k in keys if k.standing == "classes"]
    if [l[0] for l in lines] != marked:
        sys.exit(f"{folder}/classes must list, in order, the keys whose standing is `classes`")
    for k in keys:
        if k.standing != "classes" and (k.type == "class" or re.search(r"\.(class|class\.name|assignors|reporters|providers)$", k.name)):
            sys.exit(f"{k.name} names Java classes: add it to {folder}/classes")
    return [(key, [] if names == "-" else names.replace("~", "org.apache.kafka.").split(","), advice) for key, names, advice in lines]


def cpp_text(text):
    return '"' + text.replace("\\", "\\\\").replace('"', '\\"') + '"'


def array_of_texts(arrays, texts):
    if not texts:
        return "{}"
    body = ", ".join(cpp_text(t) for t in texts)
    if body not in arrays:
        arrays[body] = f"texts_{len(arrays)}"
    return arrays[body]


def allowed_cpp(arrays, allowed, where):
    special = {"any": "any", "text": "non_empty_text", "present": "non_null", "voters": "quorum_voters",
               "bootstrap-servers": "bootstrap_servers", "throttled-replicas": "throttled_replicas",
               "offset-reset": "offset_reset"}
    if allowed in special:
        return f"{{.kind = Allowed::Kind::{special[allowed]}}}"
    if m := re.fullmatch(r"(-?[\d.]+?)\.\.(-?[\d.]*)(?:\|(-?\d+))?", allowed):
        parts = [".kind = Allowed::Kind::range", f".minimum = {float(m[1])!r}"]
        if m[2]:
            parts.append(f".maximum = {float(m[2])!r}")
        if m[3]:
            parts.append(f".also = {m[3]}")
        return "{" + ", ".join(parts) + "}"
    if m := re.fullmatch(r"(i?)\{(.+)\}", allowed):
        kind = "one_of_in_any_case" if m[1] else "one_of"
        return f"{{.kind = Allowed::Kind::{kind}, .choices = {array_of_texts(arrays, m[2].split('|'))}}}"
    if m := re.fullmatch(r"\[(.+)\](\+?)(\??)", allowed):
        choices = [] if m[1] == "any" else m[1].split("|")
        return (f"{{.kind = Allowed::Kind::list_of, .choices = {array_of_texts(arrays, choices)}, "
                f".empty_list = {'false' if m[2] else 'true'}, .null = {'true' if m[3] else 'false'}}}")
    sys.exit(f"{where}: invalid description of the allowed values: {allowed}")


def write_tables(folder, header):
    arrays, synonyms, tables = {}, [], []
    for table in TABLES:
        rows = []
        for k in read_table(folder, table):
            broker = "{}"
            if k.broker:
                broker = f"broker_keys_{len(synonyms)}"
                synonyms.append(f"inline constexpr BrokerSynonym {broker}[] = {{" + ", ".join(
                    f"{{{cpp_text(n)}, TimeUnit::{u}}}" for n, u in k.broker) + "};")
            default = "std::nullopt" if k.default is None else cpp_text(k.default)
            standing = "effective" if k.standing == "classes" else k.standing
            rows.append(
                f"    {{.name = {cpp_text(k.name)}, .type = ConfigType::{k.type}_, .default_value = {default}, "
                f".required = {str(k.required).lower()}, .allowed = {allowed_cpp(arrays, k.allowed, k.name)}, "
                f".importance = Importance::{k.importance}, .update_mode = UpdateMode::{UPDATES[k.update]}, "
                f".standing = Standing::{standing}, .internal = {str(k.internal).lower()}, "
                f".synonyms = {array_of_texts(arrays, k.synonyms)}, .broker_keys = {broker}, .description = {cpp_text(k.description)}}},")
        tables.append(f"inline constexpr ConfigKey {table}_table[] = {{\n" + "\n".join(rows) + "\n};\n")
    removed = "\n".join(f"    {{{cpp_text(n)}, {str(s == 'authorizer').lower()}, {cpp_text(t)}}},"
                        for n, s, t in read_removed(folder))
    classes = "\n".join(f"    {{{cpp_text(key)}, {array_of_texts(arrays, names)}, {cpp_text(advice)}}},"
                        for key, names, advice in read_classes(folder))
    lines = ["// Generated by tools/generate_configs.py from schema/configs. Do not edit.", "#pragma once", "",
             '#include "metadata/config/config_key.h"', '#include "metadata/config/java_classes.h"', "",
             "namespace moldau::metadata::generated {", ""]
    lines += [f"inline constexpr std::string_view {name}[] = {{{body}}};" for body, name in arrays.items()]
    lines += synonyms + [""] + tables
    lines += [f"inline constexpr JavaClassKey java_class_table[] = {{\n{classes}\n}};", ""]
    lines += [f"inline constexpr RemovedKey removed_table[] = {{\n{removed}\n}};", "", "}  // namespace moldau::metadata::generated", ""]
    header.parent.mkdir(parents=True, exist_ok=True)
    header.write_text("\n".join(lines))


def allowed_words(key):
    a = key.allowed
    if a == "any" or a == "[any]":
        return {"boolean": "true, false", "list": "a list", "class": "a Java class name"}.get(key.type, "any " + key.type)
    if m := re.fullmatch(r"(-?[\d.]+?)\.\.(-?[\d.]*)(?:\|(-?\d+))?", a):
        return (f"{m[1]} to {m[2]}" if m[2] else f"at least {m[1]}") + (f", or {m[3]}" if m[3] else "")
    if m := re.fullmatch(r"(i?)\{(.+)\}", a):
        return ", ".join(m[2].split("|")) + (" (in any case)" if m[1] else "")
    if m := re.fullmatch(r"\[(.+)\](\+?)(\??)", a):
        return ("list" if m[1] == "any" else "list of " + ", ".join(m[1].split("|"))) + (", not empty" if m[2] else "")
    return {"text": "non-empty string", "present": "any string", "voters": "ID@HOST:PORT,…", "bootstrap-servers": "HOST:PORT,…",
            "throttled-replicas": "PARTITION:BROKER,… or *", "offset-reset": "latest, earliest, by_duration:PnDTnHnMn.nS"}[a]


STANDING_WORDS = {"effective": "effective", "none": "no effect here", "refused": "only the default",
                  "classes": "[built-in classes](#java-classes)"}
SECTIONS = (
    ("moldau", "Moldau's own keys", "Apache Kafka ignores these keys, so both can use the same file."),
    ("broker", "Node", "These keys belong in `server.properties`. The column *update* says whether a key can change while the node runs: never\n(`read-only`), for one broker (`per-broker`), or for one or all brokers (`cluster-wide`). Keys of TLS and SASL, also read-only\nones, change with the prefix of a [listener](security.md#changing-listeners-at-run-time)."),
    ("broker_dynamic", "Dynamic broker keys", "Set these with `moldau cluster config --set KEY=VALUE`, not in a file."),
    ("topic", "Topic", "Set these with `moldau topic alter TOPIC --set KEY=VALUE`. The column *default from* names the node's keys that set the\ndefault for topics without a value of their own.\n\nThe `moldau.*` keys can be changed, but are described as read-only, so that MirrorMaker 2 does not copy them. AlterConfigs keeps those\nthat it omits; IncrementalAlterConfigs deletes them. A [schedule topic](delivery-times.md) always has `cleanup.policy=delete`,\n`message.timestamp.type=LogAppendTime` and `max.compaction.lag.ms=9223372036854775806`. Its `retention.ms` and `retention.bytes` are -1\nunless you set them."),
    ("group", "Group", "The column *default from* names the node's key that sets the default."),
    ("client_metrics", "Client metrics subscriptions", ""),
    ("user_client_quota", "Quotas of users and client ids", ""),
    ("ip_quota", "Quotas of IP addresses", ""),
)


def docs_text(folder):
    out = ["# Configuration", "",
           "<!-- Generated by tools/generate_configs.py from schema/configs: change those. -->", "",
           "Moldau reads Apache Kafka's `server.properties` and knows every key of Kafka 4.4:", "",
           "```", "moldau server server.properties --override log.retention.hours=24", "```", "",
           "Without a file, a node listens on 127.0.0.1:9092 and stores its data in `./moldau-data`. An invalid value stops the",
           "start, and the error says what is allowed. For an unknown key the log suggests the nearest known one; with `--strict`",
           "it stops the start. The column *here* says what a key does in Moldau:", "",
           "| here | meaning |", "|---|---|",
           "| effective | works as in Kafka |",
           "| no effect here | accepted and shown, but ignored; the log says so at the start |",
           "| only the default | any other value stops the start or is rejected, because Moldau cannot honor it |",
           "| built-in classes | only the [Java classes](#java-classes) whose behavior Moldau has; any other stops the start |",
           "",
           "`./dev check` compares the columns *update* and *here* with the code that reads each key.",
           ""]
    for table, title, words in SECTIONS:
        keys = [k for k in read_table(folder, table) if not k.internal or k.name.startswith("moldau.")]
        out += [f"## {title}", ""] + ([words, ""] if words else [])
        fourth = "update" if table in WITH_UPDATE else "default from"
        out += [f"| key | meaning | type | default | allowed | {fourth} | here |", "|---|---|---|---|---|---|---|"]
        for k in keys:
            default = "required" if k.required else "–" if k.default is None else '""' if k.default == "" else k.default
            if default == "9223372036854775807":
                default = "2^63 − 1"
            source = "read-only" if k.start_only else k.update if table in WITH_UPDATE else ", ".join(f"`{n}`" + (f" ({u})" if u != "same" else "") for n, u in k.broker) or "–"
            out.append(f"| `{k.name}` | {k.description} | {k.type} | {default} | {allowed_words(k)} | {source} | {STANDING_WORDS[k.standing]} |")
        out.append("")
    out += ["## Java classes", "",
            "Moldau runs no Java. These keys, also with the prefix of a listener or mechanism, take only the names below. Any other name stops the",
            "start, and is rejected as a dynamic change. The same holds for login modules in `sasl.jaas.config` other than Kafka's own for the",
            "mechanism and `Krb5LoginModule`. `JmxReporter` is accepted because it is the default, but there is no JMX: see [metrics](metrics.md).", "",
            "| key | built in | in place of another class |", "|---|---|---|"]
    out += [f"| `{key}` | {', '.join(f'`{n}`' for n in names) or '–'} | {advice} |".replace("*", "\\*") for key, names, advice in read_classes(folder)]
    out += ["", "## Authorizer", "", "`authorizer.class.name` switches on [ACLs](security.md#acls). Without it, these keys have no effect.", "",
            "| key | meaning |", "|---|---|"]
    out += [f"| `{n}` | {t} |" for n, s, t in read_removed(folder) if s == "authorizer"]
    out += ["", "## Keys of earlier releases", "", "Kafka 4.4 ignores these keys, and the log names them at the start.", "",
            "| key | what to do |", "|---|---|"]
    out += [f"| `{n}` | {t} |" for n, s, t in read_removed(folder) if s != "authorizer"]
    return "\n".join(out) + "\n"


def main():
    if len(sys.argv) != 4 or sys.argv[1] not in ("tables", "docs", "check-docs"):
        sys.exit(__doc__)
    action, folder, target = sys.argv[1], pathlib.Path(sys.argv[2]), pathlib.Path(sys.argv[3])
    if action == "tables":
        write_tables(folder, target)
    elif action == "docs":
        target.write_text(docs_text(folder))
    elif target.read_text() != docs_text(folder):
        sys.exit(f"{target} does not match schema/configs: run tools/generate_configs.py docs {folder} {target}")


if __name__ == "__main__":
    main()
