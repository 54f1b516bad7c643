"""Answers Helm's "lookup" in the place of an API server of Kubernetes.

Usage: kubernetes.py PORT DIR. An object is the file DIR/RESOURCE.NAME, such as secrets.my-cairn.
"""

import json
import sys
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path

KINDS = {"/api/v1": ["Pod", "Secret", "PersistentVolumeClaim"], "/apis/apps/v1": ["StatefulSet"]}


def find(path):
    if path in KINDS:
        resources = [{"name": k.lower() + "s", "kind": k, "namespaced": True} for k in KINDS[path]]
        return {"kind": "APIResourceList", "resources": resources}
    if path.endswith("/statefulsets"):
        items = [json.loads(f.read_text()) for f in Path(sys.argv[2]).glob("statefulsets.*")]
        return {"apiVersion": "apps/v1", "kind": "StatefulSetList", "items": items}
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
