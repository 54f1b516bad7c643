"""Connects to a secure cluster, and uses a transaction, a lock and a watch.

python3 shop.py FOLDER ENDPOINTS
"""

import asyncio
import sys
from pathlib import Path
from urllib.parse import urlparse

from etcd3aio import Etcd3Client
from etcd3aio.kv import KVService


async def create(kv: KVService, key: str, value: str, lease: int = 0) -> int:
    """Writes the key only if it does not exist. Returns the revision of that write, or 0."""
    txn = await kv.txn(
        [kv.txn_compare_create_revision(key, 0)], [kv.txn_op_put(key, value, lease=lease)]
    )
    return int(txn.header.revision) if txn.succeeded else 0


async def main(folder: Path, endpoints: list[str]) -> None:
    async with Etcd3Client(
        [urlparse(url).netloc for url in endpoints],  # the library takes IPv4 addresses
        ca_cert=(folder / "ca.crt").read_bytes(),
        cert_chain=(folder / "client.crt").read_bytes(),
        cert_key=(folder / "client.key").read_bytes(),
        tls_server_name="localhost",  # "cairn cluster new" gives this name to each member
    ) as c:
        assert c.kv and c.lease and c.watch  # they exist while the client is connected

        # A transaction.
        print("created:", "true" if await create(c.kv, "app/stock", "10") else "false")

        # A lock: a key with a lease. Its revision is the fencing token.
        lock, lease = "app/locks/python", (await c.lease.grant(30)).ID
        try:
            async with c.lease.keep_alive_context(lease, 30):
                while not (token := await create(c.kv, lock, "", lease)):
                    await asyncio.sleep(0.2)
                # The server refuses this write if the program has lost the lock.
                write = await c.kv.txn(
                    [c.kv.txn_compare_create_revision(lock, token)],
                    [c.kv.txn_op_put("app/report", "done")],
                )
                if not write.succeeded:
                    sys.exit("the lock is lost")
        finally:
            await c.lease.revoke(lease)  # deletes the key, and so releases the lock

        # A watch: it gets every change since a revision.
        async for changes in c.watch.watch("app/report", start_revision=token):
            for change in changes.events:
                print(change.kv.key.decode(), "is now", change.kv.value.decode())
                return


asyncio.run(main(Path(sys.argv[1]), sys.argv[2].split(",")))
