"""python-etcd3 does not resume a watch. It reads until its calls fail, and then prints an event."""
import sys
import time

import etcd3

client = etcd3.client(host=sys.argv[1])
events, _ = client.watch("k")
print("watching", flush=True)
for _ in range(3):
    try:
        while True:
            client.get("k")
            time.sleep(0.1)
    except etcd3.exceptions.ConnectionFailedError:
        pass
print("failed", flush=True)
print(next(events).value.decode())
