"""Checks that the record of each kind of change reaches `audit changes` and the report."""

import json
import re

from world import Violation

# Sessions, refusals, the audit log's own records and a joining host's challenge change nothing.
NO_CHANGE = re.compile(r"session\.|http\.|audit\.|custos:Hosts.challengeTpm")
NODE_CHANGE = re.compile(r"config\.|cluster\.|host\.")


def _details(record):
    """Returns the task and the structure in a record's detail."""
    note, brace, rest = record.get("detail", "").partition('{"')
    values = json.loads(brace + rest) if brace else {}
    return values.get("task") or "".join(re.findall(r"^task (\S+)", note)), values


def _shown(record, rows, related):
    """Returns the rows of this record, and those of the records that belong to the same task."""
    keys = {(one["time"], one["action"], one.get("object", "")) for one in (record, *related)}
    return [row for row in rows if (row["time"], row["action"], row["object"]) in keys]


def check_records(w, at_coordinator, at_nodes, checked):
    """Checks the records whose action has no file in the folder `checked` yet, and adds that file."""
    if w.kept.lost_records:  # A coordinator's new record is there, but those of a node may be gone.
        at_nodes = ()
    made = [*(one for one in at_coordinator if not NO_CHANGE.match(one["action"])),
            *(one for one in at_nodes if NODE_CHANGE.match(one["action"]))]
    made = [one for one in made if one["outcome"] == "ok"]
    due = {one["action"]: one for one in made if not (checked / one["action"]).exists()}
    if not due or w.model.fault:
        return
    changes = w.look("--json audit changes --since 2000-01-01").json
    report = w.look("report --format json").json["changes"]
    for action, record in due.items():
        task, values = _details(record)
        related = [one for one in made if task and _details(one)[0] == task]
        people = {_details(one)[1].get("for") or one["actor"] for one in (record, *related)}
        listed = _shown(record, changes, related)
        members = {one["member"] for row in listed for one in row["changes"]}
        for rows in listed, _shown(record, report, related):
            if not rows or not {row["who"] for row in rows} & people:
                raise Violation("a change is not shown", f"{record} is shown as {rows}")
        if values.get("changes") and not members:
            raise Violation("a change is shown without its values", f"{record} is shown as {listed}")
        (checked / action).touch()
