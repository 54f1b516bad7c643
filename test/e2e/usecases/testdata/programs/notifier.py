"""A service that speaks sd_notify(3). It does the steps of the file "plan", one for each line."""

import os
import signal
import socket
import subprocess
import sys
import time
from pathlib import Path


def say(text: str) -> None:
    print(text, flush=True)


def notify(message: str) -> None:
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as s:
        s.sendto(message.encode(), os.environ["NOTIFY_SOCKET"].replace("@", "\0"))


def wait(file: str, *, pings: bool) -> None:
    """Returns when it has taken the file, or after a stop signal if it pings."""
    say(f"{os.environ.get('COLOR', 'it')} waits for {file}")
    while not Path(file).exists() and not (pings and stops):
        if pings:
            notify("WATCHDOG=1")
        time.sleep(0.2)
    Path(file).unlink(missing_ok=True)


stops: list[int] = []
for line in Path("plan").read_text().splitlines():
    color, _, step = line.rpartition(": ")  # such a step is only for that setting
    match step.split():
        case _ if color and color != os.environ["COLOR"]:
            pass
        case ["listen"]:
            host, _, port = os.environ["ADDR"].rpartition(":")
            listener = socket.create_server((host, int(port)), backlog=4096)
        case ["notify", message]:
            notify(message)
        case ["await", file]:
            wait(file, pings=False)
        case ["ping", file]:
            signal.signal(signal.SIGTERM, lambda number, _: stops.append(number))
            wait(file, pings=True)
        case ["shell", *words]:
            subprocess.run(" ".join(words), shell=True, check=False)
        case ["exit-at", name]:
            signal.signal(signal.Signals[name], lambda *_: sys.exit(0))
        case ["ignore", name]:
            signal.signal(signal.Signals[name], signal.SIG_IGN)
        case ["kill", name]:
            os.kill(os.getpid(), signal.Signals[name])
        case ["eat"]:
            say(str(len(b"x" * (1 << 30))))
        case _:
            sys.exit(f"unknown step: {step}")

# Python removes its handlers while it exits, and a stop of a whole cgroup brings two signals.
if callable(signal.getsignal(signal.SIGTERM)):
    signal.signal(signal.SIGTERM, signal.SIG_IGN)
