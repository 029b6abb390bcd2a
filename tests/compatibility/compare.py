"""Compares two transcripts of comparison.txt: compare.py PREVIOUS CURRENT.

Exit statuses and the broker's state must be equal. JSON may gain fields and types of lines, but the
others keep their values, or at least their types where the values are measured or prose.
"""
import json
import re
import sys
from dataclasses import dataclass, field
from pathlib import Path

PROSE = re.compile(r"\.(message|hint|lines?|reason|detail|what|warnings|notes|result|gaps\.cause)$")
OWN_VERSION = re.compile(r"\.(plugin_version|program|body\.version)$")
MEASURED = re.compile(
    r"[._](bytes|seconds|ms|us|size|files|packs|attempts|passes|ratio|backups_left|received|id)(_\w+)?$"
    # These come from the broker's statistics, which lag by seconds.
    r"|\.(source\.messages|messages\.\w+|messages_covered|messages_total)$"
)
# With Khepri, the part of the store's leader has the metadata, and each run elects its own.
# So only the number of such parts is compared.
ELECTED = re.compile(r"\.parts\.metadata$")
# These lists may gain entries, which have their names in this field.
NAMED_ENTRIES = {"json.check": "check", "json.body.settings": "name"}
UNSTABLE_LINES = {"status", "warning"}
GENERATED_TEXTS = [
    (r"rabbitmq-cluster-id-\S+", "IDENTITY"),
    (r"\d{8}T[\d.]+Z", "BACKUP"),
    (r"\d{4}-\d\d-\d\d[T ][\d:.]+(Z| ?[-+][\d:]+)?", "TIME"),
    (r"\b[0-9a-f][-0-9a-f]{7,}\b", "ID"),
    (r"(?<![\w/])(/[^/ ]+){2,}", "PATH"),
    (r"127\.0\.0\.1:\d+", "ADDRESS"),
]


@dataclass
class Step:
    command: str
    exits: int = 0
    differs: list = field(default_factory=list)
    varies: list = field(default_factory=list)


def read_steps():
    steps = []
    for line in Path(__file__).with_name("comparison.txt").read_text().splitlines():
        if line.startswith(" "):
            word, rest = line.split(maxsplit=1)
            if word == "exits":
                steps[-1].exits = int(rest)
            else:
                path, _reason = rest.split(": ", 1)
                getattr(steps[-1], word).append(path)
        elif line and not line.startswith("#"):
            steps.append(Step(line))
    return steps


def read_transcript(path):
    for line in Path(path).read_text().splitlines():
        for number, node in enumerate(json.loads(line)["nodes"]):
            line = line.replace(node.split("@")[0] + "@", f"node{number}@")
        yield json.loads(line)


def json_values(output):
    """The JSON values with which the output begins. Other text is for people, and may change."""
    while (output := output.lstrip()).startswith(("{", "[")):
        value, end = json.JSONDecoder().raw_decode(output)
        output = output[end:]
        yield value


def by_message_type(values):
    groups = {}
    for value in values:
        kind = value.get("message_type", "body") if isinstance(value, dict) else "body"
        if kind not in UNSTABLE_LINES:
            groups.setdefault(kind, []).append(value)
    return groups


def without_generated(value):
    if isinstance(value, str):
        for pattern, name in GENERATED_TEXTS:
            value = re.sub(pattern, name, value)
    return value


def json_type(value):
    return float if type(value) is int else type(value)


def is_unstable(path, value):
    if isinstance(value, list):
        return all(is_unstable(path, item) for item in value or [""])
    if isinstance(value, str):
        return PROSE.search(path) or OWN_VERSION.search(path)
    if isinstance(value, bool):
        return ELECTED.search(path)
    return json_type(value) is float and MEASURED.search(path)


def metadata_holders(parts):
    return sum(isinstance(part, dict) and part.get("metadata") is True for part in parts)


def json_differences(path, old, new):
    if json_type(old) != json_type(new):
        yield path, old, new
        return
    if is_unstable(path, old):
        return
    if isinstance(old, list) and (name := NAMED_ENTRIES.get(path)):
        old, new = ({entry[name]: entry for entry in entries} for entries in (old, new))
    if isinstance(old, dict):
        for key, value in old.items():
            if key in new:
                yield from json_differences(f"{path}.{key}", value, new[key])
            else:
                yield f"{path}.{key}", value, "(absent)"
    elif isinstance(old, list):
        if len(old) != len(new):
            yield f"{path}.length", len(old), len(new)
        if path.endswith(".parts") and metadata_holders(old) != metadata_holders(new):
            yield f"{path}.metadata_holders", metadata_holders(old), metadata_holders(new)
        for old_item, new_item in zip(old, new):
            yield from json_differences(path, old_item, new_item)
    elif without_generated(old) != without_generated(new):
        yield path, old, new


def broker_state(record):
    """Each fact by its path."""
    state = record["state"]
    facts = {}
    for kind in ("depths", "consumed"):
        for queue, value in state.get(kind, {}).items():
            facts[f"state.{kind}.{queue}"] = value
    for kind, definitions in state["definitions"].items():
        # Global parameters hold generated IDs, and the settings, which a step prints.
        if isinstance(definitions, list) and kind != "global_parameters":
            for definition in definitions:
                definition.pop("password_hash", None)
                facts[f"state.{kind}.{json.dumps(definition, sort_keys=True)}"] = "(present)"
    return facts


def differences(old, new):
    if old["status"] != new["status"]:
        yield "status", old["status"], new["status"]
    old_lines, new_lines = (by_message_type(json_values(one["output"])) for one in (old, new))
    yield from json_differences("json", old_lines, new_lines)
    old_state, new_state = broker_state(old), broker_state(new)
    for path in sorted(old_state | new_state):
        if old_state.get(path) != new_state.get(path):
            yield path, old_state.get(path, "(absent)"), new_state.get(path, "(absent)")


def problems(step, old, new):
    if old["status"] != step.exits:
        yield f"the previous release exits with {old['status']}: {old['output'][-500:]}{old['errors']}"
    found = {path: values for path, *values in differences(old, new)}
    for path, (before, after) in found.items():
        if not any(re.match(pattern, path) for pattern in step.differs + step.varies):
            yield f"{path}: {before!r:.200} became {after!r:.200}"
    for pattern in step.differs:
        if not any(re.match(pattern, path) for path in found):
            yield f"{pattern} does not differ"


def main(previous, current):
    steps = read_steps()
    failed = 0
    for step, old, new in zip(steps, read_transcript(previous), read_transcript(current), strict=True):
        if found := list(problems(step, old, new)):
            failed += 1
            print(step.command, *found, sep="\n    ")
    print(f"{len(steps) - failed} of {len(steps)} steps are compatible")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
