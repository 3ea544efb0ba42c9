"""Two clients that call as VMware's do, made from the contract's file like that of contract_client.py: one
speaks vAPI JSON-RPC like the SDKs for Python and Go, the other logs in under /rest like govmomi."""

import base64
import copy
import http.cookies
import re
import uuid

from contract_client import ERROR_STATUS, MESSAGE, Client, NotAsAgreed, Refused

OLD_SESSION = "/com/vmware/cis/session"
SCHEME = "com.vmware.vapi.std.security."
WRAPPED = {"base64": "BINARY", "secret": "SECRET"}
TASK = "com.vmware.cis.task:Info"
BESIDE_THE_CONTRACT = {
    MESSAGE: {"id": "string", "default_message": "string", "args": "list<string>"},
    TASK: {"progress": "com.vmware.cis.task:Progress?", "result": "opaque?", "description": MESSAGE,
           "service": "id", "operation": "id", "parent": "id?", "status": "string", "cancelable": "boolean",
           "error": "error?", "start_time": "datetime?", "end_time": "datetime?", "user": "string?"},
    "com.vmware.cis.task:Progress": {"total": "integer", "completed": "integer", "message": MESSAGE},
    "com.vmware.cis:Tasks.FilterSpec": {"services": "set<id>?", "operations": "set<id>?"},
    "com.vmware.vcenter:Cluster.Info": {"name": "string", "resource_pool": "id"},
    "com.vmware.vcenter:Host.FilterSpec": {"names": "set<string>?", "folders": "set<id>?"},
    "com.vmware.vcenter:Host.Summary": {"host": "id", "name": "string", "power_state": "string?"},
}


class OldLoginClient(Client):
    """Keeps its session in a cookie, and writes null for a specification that is not set."""

    def sign_in(self, user, password):
        basic = base64.b64encode(f"{user}:{password}".encode()).decode()
        status, headers, body = self.exchange("POST", OLD_SESSION, root="/rest",
                                              headers={"Authorization": "Basic " + basic})
        if status != 200:
            raise Refused(status, body["value"])
        cookie = http.cookies.SimpleCookie(headers["Set-Cookie"])["vmware-api-session-id"]
        assert cookie.value == body["value"], body
        self.headers["Cookie"] = f"{cookie.key}={cookie.value}"
        status, _, body = self.exchange("POST", OLD_SESSION + "?~action=get", root="/rest")
        assert (status, body["value"]["user"]) == (200, user), body

    def sign_out(self):
        status, _, _ = self.exchange("DELETE", OLD_SESSION, root="/rest")
        assert status == 200, status
        del self.headers["Cookie"]

    def request_of(self, operation, inputs, as_task):
        method, path, body = super().request_of(operation, inputs, as_task)
        is_unset = body is None and self.contract.operations[operation]["body"]
        return method, path, b"null\n" if is_unset else body


def full_name(short):
    for word, whole in (("ti", "com.vmware.vcenter.trusted_infrastructure"), ("tc", "trusted_clusters"),
                        ("tac", "trust_authority_clusters"), ("tah", "trust_authority_hosts")):
        short = re.sub(rf"\b{word}\b", whole, short)
    return re.sub(r"([a-z0-9])([A-Z])", r"\1_\2", short).replace(":", ".").lower()


def inside(value, *names):
    """What is below these names, each of which is the only one of its object."""
    for name in names:
        if not isinstance(value, dict) or list(value) != [name]:
            raise NotAsAgreed(f"expected {name}, got {str(value)[:300]}")
        value = value[name]
    return value


class DataValues:
    """Values with their types on the wire. Strict in what it reads; writes nonsense as it is given."""

    def __init__(self, contract):
        self.structures = {**contract.structures, **BESIDE_THE_CONTRACT}

    def write(self, kind, value):
        if kind.endswith("?"):
            return {"OPTIONAL": None if value is None else self.write(kind[:-1], value)}
        if kind.startswith(("list<", "set<")):
            return [self.write(kind[kind.index("<") + 1:-1], one) for one in value]
        if kind in self.structures and isinstance(value, dict):
            return self.write_structure(full_name(kind), self.structures[kind], value)
        return {WRAPPED[kind]: value} if kind in WRAPPED else value

    def write_structure(self, name, kinds, members):
        known = {n: self.write(kind, members.get(n)) for n, kind in kinds.items()}
        return {"STRUCTURE": {name: {**members, **known}}}

    def read(self, kind, value):
        if kind.endswith("?"):
            value = inside(value, "OPTIONAL")
            return None if value is None else self.read(kind[:-1], value)
        form, _, item = kind.removesuffix(">").partition("<")
        if form == "map":
            key, item = item.split(",", 1)
            entries = [inside(one, "STRUCTURE", "map-entry") for one in value]
            assert all(isinstance(one["key"], int if key == "integer" else str) for one in entries), value
            return {str(one["key"]): self.read(item, one["value"]) for one in entries}
        if item:
            return [self.read(item, one) for one in value]
        if kind in self.structures:
            members = inside(value, "STRUCTURE", full_name(kind))
            spellings = {n: k for name, k in self.structures[kind].items() for n in (name, name.lower())}
            read = {n: self.read(k, members[n]) for n, k in spellings.items()}
            return {n: one for n, one in read.items() if one is not None}
        if kind == "error":
            (name, members), = inside(value, "ERROR").items()
            error_type = self.read("string?", members["error_type"])
            assert name == "com.vmware.vapi.std.errors." + error_type.lower(), name
            return {"error_type": error_type, "messages": self.read(f"list<{MESSAGE}>", members["messages"])}
        return inside(value, WRAPPED[kind]) if kind in WRAPPED else value


class JsonRpcClient(Client):
    """Says who it is in each call's security context; `headers` are for what is no part of the contract."""

    waives_tasks = False

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.values = DataValues(self.contract)

    def envelope(self, operation, kinds=None, inputs=None, security=None):
        service, verb = full_name(operation).rsplit(".", 1)
        if session := self.headers.get("vmware-api-session-id"):
            security = {"schemeId": SCHEME + "session_id", "sessionId": session}
        return {"jsonrpc": "2.0", "id": str(uuid.uuid4()), "method": "invoke", "params": {
            "serviceId": service, "operationId": verb,
            "input": self.values.write_structure("operation-input", kinds or {}, inputs or {}),
            "ctx": {"appCtx": {"opId": "test"},
                    "securityCtx": security or {"schemeId": SCHEME + "no_authentication"}}}}

    def post(self, body):
        without_headers = copy.copy(self)
        without_headers.headers = {}
        status, _, answer = without_headers.exchange("POST", "", body)
        return status, answer

    def invoke(self, output, *arguments, **more):
        """The output, which is of that type, of the call that envelope() makes of the rest."""
        sent = self.envelope(*arguments, **more)
        status, answer = self.post(sent)
        assert (status, answer["jsonrpc"], answer["id"]) == (200, "2.0", sent["id"]), answer
        if "error" in answer["result"]:
            why = self.values.read("error", inside(answer["result"], "error"))
            raise Refused(ERROR_STATUS.get(why["error_type"]), why)
        return self.values.read(output, inside(answer["result"], "output"))

    def sign_in(self, user, password):
        self.headers["vmware-api-session-id"] = self.invoke(
            "secret", "com.vmware.cis:Session.create",
            security={"schemeId": SCHEME + "user_pass", "userName": user, "password": password})

    def sign_out(self):
        self.invoke("void", "com.vmware.cis:Session.delete")
        del self.headers["vmware-api-session-id"]

    def task_info(self, task):
        return self.invoke(TASK, "com.vmware.cis:Tasks.get", {"task": "id"}, {"task": task})

    def call(self, operation, as_task=None, **inputs):
        o = self.contract.operations[operation]
        as_task = o["task"] == "TASK_ONLY"
        kind = self.contract.result_of(operation)
        if as_task:
            task = self.invoke("id", operation + "$task", o["input"], inputs)
            value = self.values.read(kind, self.wait_task(task))
        else:
            value = self.invoke(kind, operation, o["input"], inputs)
        self.contract.hold(kind, value, operation)
        self.done[operation, as_task] = inputs
        return value


CLIENTS = {"rest": Client, "old-login": OldLoginClient, "json-rpc": JsonRpcClient}
