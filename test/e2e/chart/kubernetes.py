"""Answers Helm's "lookup" in the place of an API server of Kubernetes.

Usage: kubernetes.py PORT DIR. An object is the file DIR/RESOURCE.NAME, such as secrets.my-cairn.
"""

import json
import sys
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path

KINDS = {
    "/api/v1": {
        "configmaps": "ConfigMap",
        "persistentvolumeclaims": "PersistentVolumeClaim",
        "pods": "Pod",
        "secrets": "Secret",
    },
    "/apis/apps/v1": {"statefulsets": "StatefulSet"},
    "/apis/networking.k8s.io/v1": {"networkpolicies": "NetworkPolicy"},
}


def find(path):
    if path in KINDS:
        resources = [{"name": n, "kind": k, "namespaced": True} for n, k in KINDS[path].items()]
        return {"kind": "APIResourceList", "resources": resources}
    resource = path.split("/")[-1]
    if resource in ("statefulsets", "networkpolicies"):
        items = [json.loads(f.read_text()) for f in Path(sys.argv[2]).glob(resource + ".*")]
        return {"apiVersion": "v1", "kind": "List", "items": items}
    file = Path(sys.argv[2], ".".join(path.split("/")[-2:]))
    return json.loads(file.read_text()) if file.is_file() else None


class Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        found = find(self.path.split("?")[0])
        if found is None:
            self.send_error(404)
            return
        self.send_response(200)
        self.send_header("Content-Type", "application/json")
        self.end_headers()
        self.wfile.write(json.dumps(found).encode())


HTTPServer(("127.0.0.1", int(sys.argv[1])), Handler).serve_forever()
