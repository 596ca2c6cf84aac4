"""A private network with its own DNS: Gateways get the ports 80 and 443, and no request can leave the machine."""

import fcntl
import os
import re
import socket
import struct
import subprocess
import sys
import threading
from pathlib import Path

INSIDE = "INGRESS_SCENARIOS_NAMESPACE"
SEARCH_DOMAIN = "search.test"
SIOCSIFFLAGS = 0x8914
IFF_UP = 1


def enter_namespace() -> None:
    """Starts this program again in new network and mount namespaces."""
    if INSIDE not in os.environ:
        flags = "-nm" if os.geteuid() == 0 else "-rnm"
        os.execvpe("unshare", ["unshare", flags, sys.executable, "-B", *sys.argv], os.environ | {INSIDE: "1"})


def prepare(folder: Path) -> None:
    if [name for _, name in socket.if_nameindex() if name.startswith(("eth", "en", "wl"))]:
        raise RuntimeError(f"this is the network of the machine; unset {INSIDE}")
    resolver = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    fcntl.ioctl(resolver, SIOCSIFFLAGS, struct.pack("16sH22x", b"lo", IFF_UP))
    resolver.bind(("127.0.0.1", 53))
    threading.Thread(target=resolve, args=(resolver,), daemon=True).start()
    settings = folder / "resolv.conf"
    settings.write_text(f"nameserver 127.0.0.1\nsearch {SEARCH_DOMAIN}\n")
    subprocess.run(["mount", "--bind", settings, "/etc/resolv.conf"], check=True)


def resolve(resolver: socket.socket) -> None:
    """Knows the names `pod-N.DOMAIN`, which have the address 127.0.8.N."""
    while True:
        query, client = resolver.recvfrom(512)
        end = query.index(0, 12) + 5
        first_label = query[13 : 13 + query[12]].lower()
        has_domain = query[13 + query[12]] != 0
        pod = re.fullmatch(rb"pod-(\d+)", first_label) if has_domain else None
        answer = b""
        if pod and query[end - 4 : end - 2] == b"\0\1":
            answer = struct.pack("!HHHIH4B", 0xC00C, 1, 1, 1, 4, 127, 0, 8, int(pod[1]))
        flags = 0x8580 if pod else 0x8583
        resolver.sendto(query[:2] + struct.pack("!5H", flags, 1, bool(answer), 0, 0) + query[12:end] + answer, client)
