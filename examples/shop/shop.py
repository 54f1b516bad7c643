"""Connects to a secure cluster, and uses a transaction, a lock and a watch.

    python3 shop.py FOLDER ENDPOINTS
"""
import sys
from urllib.parse import urlparse

import etcd3


def connect(folder: str, endpoints: list[str]) -> etcd3.Etcd3Client:
    """A client of this library knows one member. So take the first one that responds."""
    for url in map(urlparse, endpoints):
        c = etcd3.client(
            host=url.hostname, port=url.port, timeout=20,
            ca_cert=f"{folder}/ca.crt",
            cert_cert=f"{folder}/client.crt",
            cert_key=f"{folder}/client.key",
            # Keepalive notices a machine that hangs.
            grpc_options=[("grpc.keepalive_time_ms", 10000), ("grpc.keepalive_timeout_ms", 3000)])
        try:
            c.get("app/stock")
            return c
        except etcd3.exceptions.Etcd3Exception:
            c.close()
    sys.exit("no member responds")


def lock(c: etcd3.Etcd3Client, key: str) -> tuple[etcd3.Lease, int]:
    """Waits until it can create the key. Returns its lease, and the fencing token."""
    while True:
        lease = c.lease(30)
        created, responses = c.transaction(
            compare=[c.transactions.create(key) == 0],
            success=[c.transactions.put(key, "", lease), c.transactions.get(key)],
            failure=[c.transactions.get(key)])
        _, meta = responses[-1][0]
        if created:
            return lease, meta.create_revision
        lease.revoke()
        c.watch_once(key, start_revision=meta.mod_revision + 1)


c = connect(sys.argv[1], sys.argv[2].split(","))

# A transaction: write the key only if it does not exist.
created, _ = c.transaction(
    compare=[c.transactions.create("app/stock") == 0],
    success=[c.transactions.put("app/stock", "10")],
    failure=[])
print("created:", str(created).lower())

# A watch: it gets every change from now on.
changes, stop = c.watch("app/report")

# A lock. For longer work, call lease.refresh() every 10 seconds.
lease, token = lock(c, "app/locks/python")
try:
    # The server refuses this write if the program has lost the lock.
    written, _ = c.transaction(
        compare=[c.transactions.create("app/locks/python") == token],
        success=[c.transactions.put("app/report", "done")],
        failure=[])
    if not written:
        sys.exit("the lock is lost")
finally:
    lease.revoke()  # deletes the key, and so releases the lock

change = next(changes)
print(change.key.decode(), "is now", change.value.decode())
stop()
