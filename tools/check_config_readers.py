#!/usr/bin/env python3
"""Checks the key annotations in schema/configs against the code.

Usage: check_config_readers.py SCHEMA_DIR SOURCES

A key is effective if the node reads it: its name appears in the code, and the field that it is copied to, if any,
is used. Code that only validates or describes keys does not count. A key is dynamic if it is read by a function
that receives the EffectiveConfig, or if it provides the default for an effective topic or group config.
"""
import pathlib
import re
import sys
from dataclasses import dataclass

from generate_configs import WITH_UPDATE, read_table

CHECKED_TABLES = ("topic", "group", "client_metrics", *WITH_UPDATE)
CLIENTS = ("cli/", "console/", "doctor/", "tooling/")  # these refer to the configs of other nodes
HTTP_PORT = ("console/api/access.cc", "console/api/record_json.cc", "cli/server/start_http.cc", "cli/server/server_command.cc")  # under cli/, but run by the node
VALIDATION = re.compile(r"metadata/config/(?!(dynamic_listeners|fill_node_config|listeners|mirror_settings|node_config_rules|storage_plugin|tiering_config|topic_defaults)\.cc)")
FILLS = "metadata/config/fill_node_config.cc"
TOPIC_FIELDS = "metadata/config/topic_defaults.cc"
LISTENER_RULES = "metadata/config/dynamic_listeners.cc"  # only validates and forwards the EffectiveConfig
# The loader turns broker.id into node.id. The code that reads the listeners only validates early.start.listeners.
EXCEPTIONS = {"broker.id", "early.start.listeners"}


@dataclass
class Definition:
    """A top-level function or constant in a source file, with comments stripped."""
    path: str
    text: str

    @property
    def directory(self):
        return self.path.rpartition("/")[0]

    @property
    def head(self):
        return re.split(r"[{=]", self.text, maxsplit=1)[0]

    @property
    def name(self):
        return (re.search(r"(\w+)\(", self.head) or re.search(r"(\w*)(\[\])?\s*$", self.head))[1]


def read_definitions(sources):
    definitions = []
    for path in sorted(sources.rglob("*")):
        if path.suffix in (".cc", ".h") and not path.stem.endswith(("_test", "_fuzz", "_bench")):
            code = re.sub(r"(^|(?<=\s))//.*|^#.*|^namespace.*", "", path.read_text(), flags=re.M)
            # clang-format begins each definition in the first column, after a line that ends the one before.
            parts = re.split(r"(?<=[;}])\s*\n(?=[^\s}])", code)
            definitions += [Definition(str(path.relative_to(sources)), part) for part in parts]
    return definitions


def named_keys(definition, prefixes):
    """Returns a definition's string literals, with and without the prefixes used in its directory, such as "share."."""
    names = set(re.findall(r'"([a-z][a-z0-9.]*)"', definition.text))
    for group, name in re.findall(r'fill_limited\(read, "(group\.\w+)\.([\w.]+)"', definition.text):
        names |= {f"{group}.min.{name}", f"{group}.max.{name}"}
    return names | {prefix + name for prefix in prefixes for name in names}


class Code:
    def __init__(self, sources):
        self.all = read_definitions(sources)
        self.node = [d for d in self.all if (d.path in HTTP_PORT or not d.path.startswith(CLIENTS)) and not VALIDATION.match(d.path)
                     and not (d.path.endswith("node_config_rules.cc") and not d.name.endswith("_log_dirs"))
                     and not (d.path.endswith("mirror_settings.cc") and d.name != "mirror_config")]  # the rest are a client's keys
        self.used_fields = {field for d in self.all if not d.path.startswith("metadata/config/")
                            for field in re.findall(r"(?:\.|->)(\w+)\b(?! = )", d.text)}
        for d in self.all:  # fields used by methods of the config structs
            if d.path.startswith("metadata/config/") and d.path.endswith("_config.h"):
                self.used_fields |= {word for body in re.findall(r"\bconst \{(.*?)\}", d.text, re.S) for word in re.findall(r"\w+", body)}
        prefixes = {}
        for d in self.node:
            prefixes.setdefault(d.directory, set()).update(re.findall(r'"(\w+\.)(?:" \+|\{\}")', d.text))
        constants = [d for d in self.node if re.match(r"\s*(static |inline )?constexpr [^(]*[={]", d.text) and d.path != TOPIC_FIELDS]
        self.readers = {}
        for d in self.node:
            if d.path in (TOPIC_FIELDS, LISTENER_RULES) or d in constants:
                continue
            used = [c for c in constants if c.directory == d.directory and '"' in c.text and re.search(rf"\b{c.name}\b", d.text)]
            for name in set().union(*(named_keys(definition, prefixes[d.directory]) for definition in (d, *used))):
                self.readers.setdefault(name, []).append(d)
        self.dynamic = self.get_effective_config()

    def get_effective_config(self):
        """Returns the functions that receive the EffectiveConfig, and those to which they pass settings."""
        found = [d for d in self.node if "EffectiveConfig" in d.head or re.search(r"\b(effective_config|dynamic_rate)\(", d.text)]
        take_settings = [d for d in self.node if re.search(r"(ConfigMap|Settings|Settings::Map)&? (?!static_config\b)\w+[,)]", d.head)]
        for caller in found:
            found += [d for d in take_settings if d not in found and re.search(rf"\b{d.name}\(", caller.text)]
        return found

    def uses(self, key, reader):
        if reader.path != FILLS:
            return True
        name = re.escape(re.sub(r"^(group\.\w+)\.m(in|ax)\.", r"\1.", key) if f'"{key}"' not in reader.text else key)
        copied = (re.search(rf'\(\s*(?:read, )?"{name}",\s*[\w.]*?(\w+)(?:\.(?:value|min|max))?\);', reader.text)
                  or re.search(rf'\.(\w+) =[^;]*"{name}"', reader.text))
        return not copied or copied[1] in self.used_fields or len(re.findall(rf"\.{copied[1]}\b(?!\.m)", reader.text)) > 1

    def reads(self, key):
        return any(self.uses(key, reader) for reader in self.readers.get(key, []))

    def reads_at_run_time(self, key):
        return any(reader in self.dynamic for reader in self.readers.get(key, []))

    def reads_topic_key(self, key):
        table = "".join(d.text for d in self.all if d.path == TOPIC_FIELDS)
        statement = re.search(rf'<"{re.escape(key)}">[^;]*;', table)
        fields = re.findall(r"\bc\.(\w+)", statement[0]) if statement else []
        return any(field in self.used_fields for field in fields) if fields else self.reads(key)


def problems_of(tables, code):
    defaults = {name for table in ("topic", "group") for key in tables[table] if key.support == "effective" for name, _ in key.broker}
    topic_defaults = {name for key in tables["topic"] if key.support == "effective" for name, _ in key.broker}
    for table, keys in tables.items():
        for key in keys:
            if key.support == "classes" or key.name in EXCEPTIONS:
                continue
            if table == "topic":
                is_read = code.reads_topic_key(key.name)
            else:
                is_read = code.reads(key.name) or table in WITH_UPDATE and key.name in topic_defaults
            if is_read != (key.support == "effective"):
                yield f"{table}: {key.name} is marked `{key.support}`, but the code {'reads' if is_read else 'does not use'} it"
            elif is_read and table in WITH_UPDATE and key.update != "read-only":
                changes = key.name in defaults or code.reads_at_run_time(key.name)
                if changes == key.start_only:
                    yield (f"{table}: {key.name} is marked `start-only`, but the code applies dynamic updates to it" if changes else
                           f"{table}: {key.name} is marked `{key.update}`, but the code does not read it from the EffectiveConfig")


def main():
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    schema, sources = map(pathlib.Path, sys.argv[1:])
    tables = {table: read_table(schema, table) for table in CHECKED_TABLES}
    problems = list(problems_of(tables, Code(sources)))
    print(*problems, sep="\n", end="\n" if problems else "")
    print(f"configuration-readers: {sum(map(len, tables.values())) - len(problems)} passed, {len(problems)} failed")
    sys.exit(1 if problems else 0)


main()
