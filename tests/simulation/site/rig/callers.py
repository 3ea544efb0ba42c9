"""The people who call the site, with the command line or the API."""

import base64
import dataclasses
import http.client
import json
import pathlib
import ssl

from machines import DOMAIN

COORDINATOR_PORT, NODE_PORT = 8443, 443
API, SESSION = "/api/custos/v1", "/api/session"
SESSION_HEADER = "vmware-api-session-id"
AUTHORITY = f"{API}/trust-authority-clusters/prod"
FLEET = f"{API}/clusters/fleet/members"
VSPHERE = "/api/vcenter/trusted-infrastructure/trust-authority-clusters/prod"


@dataclasses.dataclass
class Answer:
    """The result of a command or a call. It is true after a success."""
    code: int
    out: str
    err: str = ""

    def __bool__(self):
        return self.code == 0

    @property
    def text(self):
        return self.out + self.err

    @property
    def json(self):
        return json.loads(self.out or "null")


class Caller:
    """A credential: a stored login in `home`, a `pair` of certificate and key, or a `user` with a file that
    has the password."""

    def __init__(self, home=None, pair=None, user=None):
        self.home, self.user, self.connections, self.session = home, user, {}, ""
        self.pair = [home / "custos/context" / name for name in ("admin.crt", "admin.key")] if home else pair

    def environment(self, server, trusted):
        if self.home:
            return {"XDG_CONFIG_HOME": str(self.home)}
        names = ("CUSTOS_USER", "CUSTOS_USER_PASSWORD_FILE") if self.user else ("CUSTOS_CERT", "CUSTOS_KEY")
        return {"CUSTOS_COORDINATOR": f"https://{server}.{DOMAIN}:{COORDINATOR_PORT}",
                "CUSTOS_CA": str(trusted), **dict(zip(names, map(str, self.user or self.pair)))}

    def _connect(self, server, port):
        # The servers' clocks may be years ahead of this program's, and nobody else is on this network.
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        context.set_ecdh_curve("prime256v1")
        if self.pair:
            context.load_cert_chain(*self.pair)
        return http.client.HTTPSConnection(f"{server}.{DOMAIN}", port, context=context, timeout=90)

    def call(self, server, method, path, body=None, port=COORDINATOR_PORT, headers=None):
        """Returns the answer with the HTTP status as its code, or 0 for a success, or 503 if the connection
        fails. Connections stay open."""
        headers = {"Content-Type": "application/json", **(headers or {})}
        if self.user and path != SESSION:
            if not self.has_session(server):
                self.session = self.log_in(server).out.strip('"\n')
            headers[SESSION_HEADER] = self.session
        kept = self.connections.pop((server, port), None)
        connection = kept or self._connect(server, port)
        try:
            connection.request(method, path, None if body is None else json.dumps(body).encode(), headers)
            response = connection.getresponse()
            text = response.read().decode()
        except (OSError, http.client.HTTPException) as failure:
            connection.close()
            return self.call(server, method, path, body, port, headers) if kept else Answer(503, "",
                                                                                            str(failure))
        self.connections[server, port] = connection
        effect = base64.urlsafe_b64decode(response.getheader("Custos-Effect", "") + "==").decode()
        return Answer(0 if response.status < 300 else response.status, text, effect)

    def has_session(self, server):
        return self.session and self.call(server, "GET", SESSION, headers={SESSION_HEADER: self.session})

    def log_in(self, server):
        secret = f"{self.user[0]}:{pathlib.Path(self.user[1]).read_text(encoding='utf-8')}"
        return self.call(server, "POST", SESSION,
                         headers={"Authorization": "Basic " + base64.b64encode(secret.encode()).decode()})

    def hang_up(self):
        while self.connections:
            self.connections.popitem()[1].close()
