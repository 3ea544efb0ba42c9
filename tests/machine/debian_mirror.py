"""Serves the Debian repositories that this machine's apt uses on loopback, with their real signatures."""

import http.server
import shutil
import subprocess
import threading
import urllib.error
import urllib.request


class Mirror:
    def __init__(self, release):
        listed = subprocess.run(["apt-get", "indextargets", "--format", "$(RELEASE) $(REPO_URI)",
                                 "Origin: Debian"],
                                check=True, capture_output=True, text=True).stdout
        uris = dict(line.split() for line in listed.splitlines())
        main, security = (next(uri for suite, uri in uris.items() if suite.endswith("-security") == wanted)
                          for wanted in (False, True))
        self.suites = {release: main, f"{release}-updates": main, f"{release}-security": security}
        suites = self.suites

        class Handler(http.server.BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"

            def do_GET(self):  # pylint: disable=invalid-name
                _, suite, path = self.path.split("/", 2)
                try:
                    with urllib.request.urlopen(suites[suite] + path, timeout=300) as answer:
                        self.send_response(200)
                        self.send_header("Connection", "close")
                        if answer.headers["Content-Length"]:
                            self.send_header("Content-Length", answer.headers["Content-Length"])
                        self.end_headers()
                        shutil.copyfileobj(answer, self.wfile)
                except urllib.error.HTTPError as refusal:
                    self.send_error(refusal.code)

            def log_message(self, *_):
                pass

        self.server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        self.port = self.server.server_address[1]
        threading.Thread(target=self.server.serve_forever, daemon=True).start()

    def sources(self):
        """Returns the sources.list of a machine that reaches the port."""
        return "".join(f"deb http://10.0.2.100:{self.port}/{suite} {suite} main\n" for suite in self.suites)
