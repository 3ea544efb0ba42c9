#!/usr/bin/env python3
"""Writes the manual's route tables from the OpenAPI documents of a running node and coordinator.
reference_test.py fails if they are out of date. --binaries says where the programs are."""

from __future__ import annotations

import json
import pathlib
import tempfile
from collections.abc import Iterator
from typing import Any

from stack import Stack, test_arguments

REFERENCE = pathlib.Path(__file__).resolve().parents[3] / "docs/reference"
COMMAND = "PYTHONPATH=tests/system /usr/bin/python3 tests/system/manual/route_tables.py --binaries"
NOTICE = "<!-- tests/system/manual/route_tables.py generates this page from the code. Do not edit it. -->"
METHODS = ("GET", "POST", "PUT", "PATCH", "DELETE")
ROLES = {"auditor": "Auditor", "operator": "Custos:Operator", "administrator": "TrustedAdmin"}

NODE_INTRODUCTION = """# The node's routes

[The node's API](node-api.md) explains the requests, the responses and the [query
parameters](node-api.md#query-parameters). An administrator may call every route, and an auditor also those
marked *consumer*. An *open* route needs no role, but [may authenticate its caller in another
way](open-routes.md).
"""
COORDINATOR_INTRODUCTION = """# The coordinator's routes

[The coordinator's API](coordinator-api.md) explains the requests, the responses and the [query
parameters](coordinator-api.md#query-parameters). The caller needs one of the listed privileges, and the next
column names the [roles](../authority/people.md) that have one. Some requests need further privileges because
of their effect. An *open* route needs no login, but [may authenticate its caller in another
way](open-routes.md).
"""
# Each route belongs to the section with the longest prefix of its path.
NODE_SECTIONS = ("/attestation/v1", "/keys/v1", "/config/v1", "/cluster/v1", "/audit/v1", "/software/v1", "")
COORDINATOR_SECTIONS = ("/api/custos/v1", "/api/custos/v1/trust-authority-clusters/{cluster}",
                        "/api/vcenter/trusted-infrastructure",
                        "/api/vcenter/trusted-infrastructure/trust-authority-clusters/{cluster}", "")

Document = dict[str, Any]
Row = tuple[str, ...]  # The method, the path and the other cells.


def operations(document: Document) -> Iterator[tuple[str, str, Document]]:
    for path, methods in document["paths"].items():
        for method, operation in methods.items():
            yield method.upper(), path, operation


def node_rows(document: Document) -> Iterator[Row]:
    for method, path, operation in operations(document):
        yield method, path, operation["x-custos-access"], operation["summary"]


def coordinator_rows(document: Document, privileges_of: dict[str, set[str]]) -> Iterator[Row]:
    for method, path, operation in operations(document):
        for variant in operation["x-custos-variants"]:
            query = [f"action={variant['action']}"] if variant["action"] else []
            query += ["dry_run=true"] if variant["dry_run"] else []
            needed = variant["privileges"]
            roles = [word for word, role in ROLES.items() if not needed or privileges_of[role] & set(needed)]
            yield (method, f"{path}?{'&'.join(query)}".rstrip("?"),
                   " or ".join(f"`{one}`" for one in needed) or ("open" if variant["open"] else "any login"),
                   "all" if len(roles) == len(ROLES) else ", ".join(roles), variant["summary"])


def place_of(row: Row) -> tuple[list[str], int, str]:
    path, _, query = row[1].partition("?")
    return path.split("/"), METHODS.index(row[0]), query


def page(introduction: str, columns: Row, prefixes: tuple[str, ...], rows: Iterator[Row]) -> str:
    sections: dict[str, list[Row]] = {prefix: [] for prefix in prefixes}
    for method, path, *cells in sorted(rows, key=place_of):
        prefix = max((one for one in prefixes if path.startswith(f"{one}/")), key=len)
        sections[prefix].append((method, f"`{path.removeprefix(prefix)}`", *cells))
    lines = [introduction, NOTICE]
    for prefix, section in sections.items():
        lines += ["", f"## Under `{prefix}`" if prefix else "## Other paths", ""]
        lines += ["| " + " | ".join(cell.replace("|", r"\|") for cell in row) + " |"
                  for row in (columns, ("---",) * len(columns), *section)]
    return "\n".join(lines) + "\n"


def pages(binaries: pathlib.Path) -> dict[pathlib.Path, str]:
    """Returns the text that each page should have."""
    with tempfile.TemporaryDirectory(prefix="custos-routes-") as folder:
        stack = Stack(folder, binaries)

        def get(port: int, path: str) -> Any:
            return json.loads(stack.run(
                "curl", "--silent", "--show-error", "--fail", "--cacert", stack.admin / "trusted.pem",
                "--cert", stack.admin / "admin.crt", "--key", stack.admin / "admin.key",
                f"https://127.0.0.1:{port}{path}").stdout)

        try:
            stack.start_cluster(("n1",))
            node = get(stack.nodes["n1"]["port"], "/openapi.json")
            coordinator = get(stack.coordinator_port, "/openapi.json")
            roles = {role["name"]: set(role["privileges"])
                     for role in get(stack.coordinator_port, "/api/custos/v1/roles")}
        finally:
            stack.close()
    return {
        REFERENCE / "node-routes.md":
            page(NODE_INTRODUCTION, ("method", "path", "role", "summary"), NODE_SECTIONS, node_rows(node)),
        REFERENCE / "coordinator-routes.md":
            page(COORDINATOR_INTRODUCTION, ("method", "path", "privilege", "roles", "summary"),
                 COORDINATOR_SECTIONS, coordinator_rows(coordinator, roles))}


if __name__ == "__main__":
    for file, text in pages(test_arguments().binaries).items():
        file.write_text(text, encoding="utf-8")
