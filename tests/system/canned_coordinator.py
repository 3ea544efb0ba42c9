"""A server on the loopback address that gives `custos` prepared answers in place of a coordinator."""

import contextlib
import http.server
import json
import ssl
import threading


@contextlib.contextmanager
def canned_coordinator(stack):
    """Yields the options with which `custos` calls it, and its answers by path, which the caller fills."""
    answers, certificate, key = {}, stack.folder / "canned.crt", stack.folder / "canned.key"
    stack.run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
              "-subj", "/CN=canned", "-addext", "subjectAltName=IP:127.0.0.1", "-days", "400",
              "-keyout", key, "-out", certificate)

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):  # pylint: disable=invalid-name  # The base class looks for this name.
            path = self.path.partition("?")[0]
            body = json.dumps(answers.get(path, {})).encode()
            self.send_response(200 if path in answers else 404)
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

        def log_message(self, *_):
            """Keeps the requests out of the test's output."""

    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(certificate, key)
    with http.server.HTTPServer(("127.0.0.1", 0), Handler) as server:
        server.socket = context.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield ("--coordinator", f"https://127.0.0.1:{server.server_port}", "--ca", certificate,
                   "--cert", stack.admin / "admin.crt", "--key", stack.admin / "admin.key"), answers
        finally:
            server.shutdown()
