from etcd3gw.client import Etcd3Client

c = Etcd3Client(host="localhost", port=2379, timeout=5)
changes, stop = c.watch_prefix("app/")

c.put("app/color", "blue")
print("color:", c.get("app/color")[0].decode())

for change in changes:
    kv = change["kv"]
    print(kv["key"].decode(), "is now", kv.get("value", b"").decode(), flush=True)
