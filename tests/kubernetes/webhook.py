# SPDX-License-Identifier: Apache-2.0
"""An admission webhook for the API server of tests/support/kubernetes_server,
whose answers a test decides."""

import base64
import http.server
import json
import ssl
import subprocess
import threading
import time
from pathlib import Path

from relay import CA, FOLDER


def create(thing, *more):
    subprocess.run(["kubectl", "create", "-f", "-", *more], check=True,
                   input=json.dumps(thing), text=True,
                   stdout=subprocess.DEVNULL)


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def setup(self):
        self.request = self.server.tls.wrap_socket(self.request, True)
        super().setup()

    def do_POST(self):
        size = int(self.headers["Content-Length"])
        request = json.loads(self.rfile.read(size))["request"]
        self.server.was_asked = True
        status = self.server.refusal(request)
        body = json.dumps({
            "apiVersion": "admission.k8s.io/v1", "kind": "AdmissionReview",
            "response": {"uid": request["uid"], "allowed": not status,
                         "status": status}}).encode()
        self.send_response_only(200)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", len(body))
        self.end_headers()
        self.wfile.write(body)


class Webhook(http.server.ThreadingHTTPServer):
    """Sees the writes to the Leases of one table. `refusal(request)` returns
    a Status, or None to allow the write."""

    request_queue_size = 1024

    def __init__(self, table, policy="Ignore", seconds=10, kind="Validating"):
        super().__init__(("127.0.0.1", 0), Handler)
        self.tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        self.tls.load_cert_chain(f"{FOLDER}/server.pem",
                                 f"{FOLDER}/server.key")
        self.seconds = seconds
        self.was_asked = False
        self.refusal = lambda request: None
        threading.Thread(target=self.serve_forever, daemon=True).start()
        name = table.replace("_", "-")
        labels = {"leasehold/table": name}
        create({
            "apiVersion": "admissionregistration.k8s.io/v1",
            "kind": f"{kind}WebhookConfiguration", "metadata": {"name": name},
            "webhooks": [{
                "name": "rules.leasehold.test", "sideEffects": "None",
                "admissionReviewVersions": ["v1"], "failurePolicy": policy,
                "timeoutSeconds": seconds,
                "objectSelector": {"matchLabels": labels},
                "clientConfig": {
                    "url": f"https://127.0.0.1:{self.server_address[1]}/",
                    "caBundle": base64.b64encode(
                        Path(CA).read_bytes()).decode()},
                "rules": [{"apiGroups": ["coordination.k8s.io"],
                           "apiVersions": ["v1"], "resources": ["leases"],
                           "operations": ["CREATE", "UPDATE", "DELETE"]}]}]})
        # The API server applies a new configuration a moment later.
        while not self.was_asked:
            create({"apiVersion": "coordination.k8s.io/v1", "kind": "Lease",
                    "metadata": {"name": name, "labels": labels}},
                   "--dry-run=server")

    def die(self):
        """From now on, each write takes the webhook's whole time limit."""
        self.refusal = lambda request: time.sleep(31)

    def handle_error(self, request, client_address):
        """The API server does not wait for a late answer."""

    def close(self):
        self.shutdown()
        self.server_close()
