"""Makes calls with gRPC's C core, which Python, C++, Ruby and PHP use.

Usage: c_core.py ADDRESSES [CA_FILE CERTIFICATE]

Each line of the input is a call, and gets one line as its response. Both are JSON, with the
messages in base64. The channel uses all addresses in turn, and repeats no call.
"""

import base64
import json
import sys
from pathlib import Path

import grpc

options = [
    ("grpc.lb_policy_name", "round_robin"),
    ("grpc.initial_reconnect_backoff_ms", 250),
    ("grpc.max_reconnect_backoff_ms", 250),
]
target = "ipv4:" + sys.argv[1]
if len(sys.argv) > 2:
    files = [sys.argv[2], sys.argv[3] + ".key", sys.argv[3]]
    trust = grpc.ssl_channel_credentials(*(Path(name).read_bytes() for name in files))
    options.append(("grpc.ssl_target_name_override", "cairn.example"))
    channel = grpc.secure_channel(target, trust, options)
else:
    channel = grpc.insecure_channel(target, options)

for line in sys.stdin:
    call = json.loads(line)
    try:
        response = channel.unary_unary(call["Method"])(
            base64.b64decode(call["Request"] or ""),
            timeout=call["Seconds"],
            metadata=[("token", token) for token in call["Tokens"] or []],
        )
        result = {"Response": base64.b64encode(response).decode()}
    except grpc.RpcError as error:
        result = {"Code": error.code().value[0], "Message": error.details()}
    print(json.dumps(result), flush=True)
