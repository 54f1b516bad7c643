"""python-etcd3 has one endpoint, and does not retry. Prints the result of a put."""
import sys

import etcd3

try:
    etcd3.client(host=sys.argv[1]).put("python", "")
    print("OK")
except etcd3.exceptions.ConnectionTimeoutError:
    print("timeout")
