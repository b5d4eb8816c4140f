#!/usr/bin/env python3
"""Generates C++ tables and docs/configuration.md from schema/configs/*.

generate_configs.py tables SCHEMA_DIR HEADER    writes constexpr tables (run by the build)
generate_configs.py types SCHEMA_DIR HEADER     writes the C++ type of each key (run by the build)
generate_configs.py docs SCHEMA_DIR PAGE        writes the configuration reference
generate_configs.py check-docs SCHEMA_DIR PAGE  fails if the reference is out of date

The notation is described at the top of schema/configs/broker.
"""
import pathlib
import re
import sys
from dataclasses import dataclass, field

TYPES = {"boolean": 1, "string": 2, "int": 3, "short": 4, "long": 5, "double": 6, "list": 7, "class": 8, "password": 9}
SUPPORT_LEVELS = ("effective", "none", "rejected", "classes")
UPDATES = {"read-only": "read_only", "per-broker": "per_broker", "cluster-wide": "cluster_wide"}
TABLES = ("broker", "broker_dynamic", "moldau", "topic", "group", "client_metrics", "user_client_quota", "ip_quota")
WITH_UPDATE = ("broker", "broker_dynamic", "moldau")


@dataclass
class Key:
    name: str
    type: str
    default: str | None  # None for null
    required: bool
    allowed: str
    importance: str
    update: str
    support: str
    description: str
    internal: bool = False
    start_only: bool = False
    synonyms: list = field(default_factory=list)
    broker: list = field(default_factory=list)  # (key, unit)


def read_descriptions(schema_dir):
    lines = [line.split(None, 1) for line in (schema_dir / "descriptions").read_text().splitlines() if line and not line.startswith("#")]
    if [line[0] for line in lines] != sorted({line[0] for line in lines}):
        sys.exit(f"{schema_dir}/descriptions: the keys must be sorted and unique")
    return dict(lines)


def read_table(schema_dir, table):
    keys, descriptions = [], read_descriptions(schema_dir)
    for number, line in enumerate((schema_dir / table).read_text().splitlines(), 1):
        columns = line.partition("#")[0].split()
        if not columns:
            continue
        where = f"{schema_dir / table}:{number}"
        min_columns = 7 if table in WITH_UPDATE else 6
        if len(columns) < min_columns:
            sys.exit(f"{where}: {len(columns)} columns, expected at least {min_columns}")
        name, kind, default, allowed, importance = columns[:5]
        if name not in descriptions:
            sys.exit(f"{where}: {name} has no description: add one to {schema_dir}/descriptions")
        update = columns[5] if table in WITH_UPDATE else "cluster-wide"
        support, extras = columns[min_columns - 1], columns[min_columns:]
        if kind not in TYPES or support not in SUPPORT_LEVELS or update not in UPDATES or importance not in ("high", "medium", "low"):
            sys.exit(f"{where}: invalid type, importance, update mode or support level")
        key = Key(name, kind, None if default in ("null", "required") else "" if default == '""' else default,
                  default == "required", allowed, importance, update, support, descriptions[name])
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
                sys.exit(f"{where}: unknown attribute {extra}")
        keys.append(key)
    if [k.name for k in keys] != sorted(k.name for k in keys):
        sys.exit(f"{schema_dir / table}: the keys are not sorted")
    if len({k.name for k in keys}) != len(keys):
        sys.exit(f"{schema_dir / table}: duplicate key")
    return keys


def read_removed(schema_dir):
    lines = [line.split(None, 2) for line in (schema_dir / "removed").read_text().splitlines() if line and not line.startswith("#")]
    return sorted(tuple(line) for line in lines)


def read_classes(schema_dir):
    """Returns (key, built-in names, advice) for each key that names Java classes."""
    lines = [line.split(None, 2) for line in (schema_dir / "classes").read_text().splitlines() if line and not line.startswith("#")]
    keys = read_table(schema_dir, "broker")
    marked = [k.name for k in keys if k.support == "classes"]
    if [line[0] for line in lines] != marked:
        sys.exit(f"{schema_dir}/classes must list, in order, the keys marked `classes`")
    for k in keys:
        if k.support != "classes" and (k.type == "class" or re.search(r"\.(class|class\.name|assignors|reporters|providers)$", k.name)):
            sys.exit(f"{k.name} names Java classes: add it to {schema_dir}/classes")
    return [(key, [] if names == "-" else names.replace("~", "org.apache.kafka.").split(","), advice) for key, names, advice in lines]


def cpp_string(text):
    return '"' + text.replace("\\", "\\\\").replace('"', '\\"') + '"'


def string_array(arrays, strings):
    if not strings:
        return "{}"
    body = ", ".join(cpp_string(t) for t in strings)
    if body not in arrays:
        arrays[body] = f"texts_{len(arrays)}"
    return arrays[body]


def allowed_cpp(arrays, allowed, where):
    special = {"any": "any", "text": "non_empty_string", "present": "non_null", "voters": "quorum_voters",
               "bootstrap-servers": "bootstrap_servers", "throttled-replicas": "throttled_replicas",
               "offset-reset": "offset_reset"}
    if allowed in special:
        return f"{{.kind = Validator::Kind::{special[allowed]}}}"
    if m := re.fullmatch(r"(-?[\d.]+?)\.\.(-?[\d.]*)(?:\|(-?\d+))?", allowed):
        parts = [".kind = Validator::Kind::range", f".minimum = {float(m[1])!r}"]
        if m[2]:
            parts.append(f".maximum = {float(m[2])!r}")
        if m[3]:
            parts.append(f".sentinel = {m[3]}")
        return "{" + ", ".join(parts) + "}"
    if m := re.fullmatch(r"(i?)\{(.+)\}", allowed):
        kind = "one_of_ignore_case" if m[1] else "one_of"
        return f"{{.kind = Validator::Kind::{kind}, .choices = {string_array(arrays, m[2].split('|'))}}}"
    if m := re.fullmatch(r"\[(.+)\](\+?)(\??)", allowed):
        choices = [] if m[1] == "any" else m[1].split("|")
        return (f"{{.kind = Validator::Kind::list_of, .choices = {string_array(arrays, choices)}, "
                f".empty_list = {'false' if m[2] else 'true'}, .null = {'true' if m[3] else 'false'}}}")
    sys.exit(f"{where}: invalid description of the allowed values: {allowed}")


def write_tables(schema_dir, header):
    arrays, synonyms, tables = {}, [], []
    for table in TABLES:
        rows = []
        for k in read_table(schema_dir, table):
            broker = "{}"
            if k.broker:
                broker = f"broker_keys_{len(synonyms)}"
                synonyms.append(f"inline constexpr BrokerSynonym {broker}[] = {{" + ", ".join(
                    f"{{{cpp_string(n)}, TimeUnit::{u}}}" for n, u in k.broker) + "};")
            default = "std::nullopt" if k.default is None else cpp_string(k.default)
            support = "effective" if k.support == "classes" else k.support
            rows.append(
                f"    {{.name = {cpp_string(k.name)}, .type = ConfigType::{k.type}_, .default_value = {default}, "
                f".required = {str(k.required).lower()}, .allowed = {allowed_cpp(arrays, k.allowed, k.name)}, "
                f".importance = Importance::{k.importance}, .update_mode = UpdateMode::{UPDATES[k.update]}, "
                f".support = Support::{support}, .internal = {str(k.internal).lower()}, "
                f".synonyms = {string_array(arrays, k.synonyms)}, .broker_keys = {broker}, .description = {cpp_string(k.description)}}},")
        tables.append(f"inline constexpr ConfigKey {table}_table[] = {{\n" + "\n".join(rows) + "\n};\n")
    removed = "\n".join(f"    {{{cpp_string(n)}, {str(s == 'authorizer').lower()}, {cpp_string(t)}}},"
                        for n, s, t in read_removed(schema_dir))
    classes = "\n".join(f"    {{{cpp_string(key)}, {string_array(arrays, names)}, {cpp_string(advice)}}},"
                        for key, names, advice in read_classes(schema_dir))
    lines = ["// Generated by tools/generate_configs.py from schema/configs. Do not edit.", "#pragma once", "",
             '#include "metadata/config/config_key.h"', '#include "metadata/config/java_classes.h"', "",
             "namespace moldau::metadata::generated {", ""]
    lines += [f"inline constexpr std::string_view {name}[] = {{{body}}};" for body, name in arrays.items()]
    lines += synonyms + [""] + tables
    lines += [f"inline constexpr JavaClassKey java_class_table[] = {{\n{classes}\n}};", ""]
    lines += [f"inline constexpr RemovedKey removed_table[] = {{\n{removed}\n}};", "", "}  // namespace moldau::metadata::generated", ""]
    header.parent.mkdir(parents=True, exist_ok=True)
    header.write_text("\n".join(lines))


def write_types(schema_dir, header):
    cpp_types = {"boolean": "bool", "int": "int64_t", "short": "int64_t", "long": "int64_t", "double": "double", "list": "std::vector<std::string>"}
    types = {}
    for table in TABLES:
        for k in read_table(schema_dir, table):
            cpp_type = cpp_types.get(k.type, "std::string")
            if types.setdefault(k.name, cpp_type) != cpp_type:
                sys.exit(f"{k.name} has different types in two tables")
    rows = [f"template <> struct KeyType<{cpp_string(name)}> {{ using type = {cpp_type}; }};" for name, cpp_type in sorted(types.items())]
    header.parent.mkdir(parents=True, exist_ok=True)
    header.write_text("\n".join(["// Generated by tools/generate_configs.py from schema/configs. Do not edit.", "#pragma once", "",
                                 '#include "metadata/config/key_name.h"', "", "namespace moldau::metadata {", *rows, "}", ""]))


def describe_allowed(key):
    a = key.allowed
    if a == "any" or a == "[any]":
        return {"boolean": "true, false", "list": "a list", "class": "a Java class name"}.get(key.type, "any " + key.type)
    if m := re.fullmatch(r"(-?[\d.]+?)\.\.(-?[\d.]*)(?:\|(-?\d+))?", a):
        return (f"{m[1]} to {m[2]}" if m[2] else f"at least {m[1]}") + (f", or {m[3]}" if m[3] else "")
    if m := re.fullmatch(r"(i?)\{(.+)\}", a):
        return ", ".join(m[2].split("|")) + (" (case-insensitive)" if m[1] else "")
    if m := re.fullmatch(r"\[(.+)\](\+?)(\??)", a):
        return ("list" if m[1] == "any" else "list of " + ", ".join(m[1].split("|"))) + (", non-empty" if m[2] else "")
    return {"text": "non-empty string", "present": "any string", "voters": "ID@HOST:PORT,…", "bootstrap-servers": "HOST:PORT,…",
            "throttled-replicas": "PARTITION:BROKER,… or *", "offset-reset": "latest, earliest, by_duration:PnDTnHnMn.nS"}[a]


SUPPORT_LABELS = {"effective": "effective", "none": "ignored", "rejected": "default only",
                  "classes": "[built-in classes](#java-classes)"}
SECTIONS = (
    ("moldau", "Moldau-specific keys", "Apache Kafka ignores these keys, so both can use the same file."),
    ("broker", "Node", "These keys belong in `server.properties`. The *update* column shows whether a key can be changed dynamically: never\n(`read-only`), for one broker (`per-broker`), or for one or all brokers (`cluster-wide`). TLS and SASL keys, including read-only\nones, can be changed with a [listener prefix](security.md#changing-listeners-at-run-time)."),
    ("broker_dynamic", "Dynamic broker keys", "Set these with `moldau cluster config --set KEY=VALUE`, not in a file."),
    ("topic", "Topic", "Set these with `moldau topic alter TOPIC --set KEY=VALUE`. The *default from* column lists the broker configs that provide the\ndefault for topics without an override.\n\nThe `moldau.*` keys can be changed, but DescribeConfigs reports them as read-only so that MirrorMaker 2 does not copy them. AlterConfigs\npreserves them when they are omitted; use IncrementalAlterConfigs to delete them. A [schedule topic](delivery-times.md) always has `cleanup.policy=delete`,\n`message.timestamp.type=LogAppendTime` and `max.compaction.lag.ms=9223372036854775806`. Its `retention.ms` and `retention.bytes` are -1\nunless you set them."),
    ("group", "Group", "The *default from* column lists the broker config that provides the default."),
    ("client_metrics", "Client metrics subscriptions", ""),
    ("user_client_quota", "User and client id quotas", ""),
    ("ip_quota", "IP address quotas", ""),
)


def docs_text(schema_dir):
    out = ["# Configuration", "",
           "<!-- Generated by tools/generate_configs.py from schema/configs. Do not edit. -->", "",
           "Moldau reads Apache Kafka's `server.properties` and recognizes every Kafka 4.4 config key:", "",
           "```", "moldau server server.properties --override log.retention.hours=24", "```", "",
           "Without a file, a node listens on 127.0.0.1:9092 and stores its data in `./moldau-data`. An invalid value fails",
           "startup with an error that lists the valid values. An unknown key is logged with the closest match; with `--strict`,",
           "it fails startup. The *support* column shows how Moldau handles each key:", "",
           "| support | meaning |", "|---|---|",
           "| effective | works as in Kafka |",
           "| ignored | accepted and reported, but has no effect; this is logged at startup |",
           "| default only | any other value fails startup or is rejected, because Moldau cannot honor it |",
           "| built-in classes | only the [Java classes](#java-classes) that Moldau implements natively; any other fails startup |",
           "",
           "`./dev check` verifies the *update* and *support* columns against the code that reads each key.",
           ""]
    for table, title, intro in SECTIONS:
        keys = [k for k in read_table(schema_dir, table) if not k.internal or k.name.startswith("moldau.")]
        out += [f"## {title}", ""] + ([intro, ""] if intro else [])
        source_column = "update" if table in WITH_UPDATE else "default from"
        out += [f"| key | description | type | default | valid values | {source_column} | support |", "|---|---|---|---|---|---|---|"]
        for k in keys:
            default = "required" if k.required else "–" if k.default is None else '""' if k.default == "" else k.default
            if default == "9223372036854775807":
                default = "2^63 − 1"
            source = "read-only" if k.start_only else k.update if table in WITH_UPDATE else ", ".join(f"`{n}`" + (f" ({u})" if u != "same" else "") for n, u in k.broker) or "–"
            out.append(f"| `{k.name}` | {k.description} | {k.type} | {default} | {describe_allowed(k)} | {source} | {SUPPORT_LABELS[k.support]} |")
        out.append("")
    out += ["## Java classes", "",
            "Moldau does not run Java. These keys, with or without a listener or mechanism prefix, accept only the class names below. Any other name fails",
            "startup, and is rejected as a dynamic update. The same applies to login modules in `sasl.jaas.config` other than Kafka's own for the",
            "mechanism and `Krb5LoginModule`. `JmxReporter` is accepted because it is the default, but there is no JMX: see [metrics](metrics.md).", "",
            "| key | built in | alternative to a custom class |", "|---|---|---|"]
    out += [f"| `{key}` | {', '.join(f'`{n}`' for n in names) or '–'} | {advice} |".replace("*", "\\*") for key, names, advice in read_classes(schema_dir)]
    out += ["", "## Authorizer", "", "`authorizer.class.name` enables [ACLs](security.md#acls). Without it, these keys have no effect.", "",
            "| key | meaning |", "|---|---|"]
    out += [f"| `{n}` | {t} |" for n, s, t in read_removed(schema_dir) if s == "authorizer"]
    out += ["", "## Removed keys", "", "These keys come from earlier releases, and Kafka 4.4 ignores them. Moldau logs them at startup.", "",
            "| key | what to do |", "|---|---|"]
    out += [f"| `{n}` | {t} |" for n, s, t in read_removed(schema_dir) if s != "authorizer"]
    return "\n".join(out) + "\n"


def main():
    if len(sys.argv) != 4 or sys.argv[1] not in ("tables", "types", "docs", "check-docs"):
        sys.exit(__doc__)
    action, schema_dir, target = sys.argv[1], pathlib.Path(sys.argv[2]), pathlib.Path(sys.argv[3])
    if action == "tables":
        write_tables(schema_dir, target)
    elif action == "types":
        write_types(schema_dir, target)
    elif action == "docs":
        target.write_text(docs_text(schema_dir))
    elif target.read_text() != docs_text(schema_dir):
        sys.exit(f"{target} does not match schema/configs: run tools/generate_configs.py docs {schema_dir} {target}")


if __name__ == "__main__":
    main()
