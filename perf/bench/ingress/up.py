"""One `shardway up`, which serves the manifests of one scenario at a time."""

import json
import os
import signal
import subprocess
import time
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from certificates import RSA, issue

Manifest = dict[str, Any]
DEFAULT_CERTIFICATE = "default-certificate"
CONTROLLER_NAMESPACE = "ingress-nginx"
RELEASE_NAMESPACE = "shardway-system"
SELF_SIGNED = "shardway-self-signed"


def eventually(condition: Callable[[], object], seconds: float) -> bool:
    deadline = time.monotonic() + seconds
    while not condition():
        if time.monotonic() > deadline:
            return False
        time.sleep(0.02)
    return True


def manifest(version: str, kind: str, namespace: str, name: str, **fields: object) -> Manifest:
    return {"apiVersion": version, "kind": kind, "metadata": {"namespace": namespace, "name": name}, **fields}


@dataclass(frozen=True)
class Flags:
    """The counterparts of the flags of ingress-nginx. The defaults are those of a controller without flags."""

    external_names: bool = True
    default_certificate: bool = False
    exact: bool = True
    """The value `ingress.exact` of the chart."""

    @property
    def certificate(self) -> str | None:
        if self.default_certificate:
            return f"{CONTROLLER_NAMESPACE}/{DEFAULT_CERTIFICATE}"
        return f"{RELEASE_NAMESPACE}/{SELF_SIGNED}" if self.exact else None

    def environment(self) -> dict[str, str]:
        values = {"SHARDWAY_INGRESS_SHARED_HOSTS": "true", "SHARDWAY_EXTERNAL_NAMES": json.dumps(self.external_names)}
        if self.exact:
            values["SHARDWAY_INGRESS_EXACT"] = "true"
        if self.certificate:
            values["SHARDWAY_INGRESS_DEFAULT_CERTIFICATE"] = self.certificate
        return values

    def for_migrate(self) -> list[str]:
        certificate = ["--default-certificate", self.certificate] if self.certificate else []
        return ["--shared-hosts", *certificate, *(["--exact"] if self.exact else [])]


def objects_of_chart(flags: Flags, folder: Path) -> list[Manifest]:
    """What helm/shardway/templates/ingress.yaml creates for `ingress.exact`."""
    if not flags.exact:
        return []
    spec = {"ingressClassName": "shardway", "rules": [{}]}
    objects = [manifest("networking.k8s.io/v1", "Ingress", RELEASE_NAMESPACE, "shardway-unknown-hosts", spec=spec)]
    # The release is older than the Ingresses of a scenario.
    objects[0]["metadata"]["creationTimestamp"] = "2023-01-01T00:00:00Z"
    if not flags.default_certificate:
        new = issue(folder / SELF_SIGNED, "ingress.local", "subjectAltName=DNS:ingress.local", "basicConstraints=CA:FALSE", key=RSA)
        objects.append(manifest("v1", "Secret", RELEASE_NAMESPACE, SELF_SIGNED, type="kubernetes.io/tls", stringData=new.as_secret()))
    return objects


class Up:
    def __init__(self, programs: Path, folder: Path, number: int, flags: Flags) -> None:
        self.programs, self.folder, self.flags = programs, folder / f"up-{number}", flags
        self.address = f"127.{100 + number}.0.1"
        self._manifests, self._log = self.folder / "manifests", self.folder / "up.log"
        self._command: list[str | Path] = [programs / "shardway", "--data", self.folder / "data"]
        self._version = 0
        self._manifests.mkdir(parents=True)
        self._of_chart = objects_of_chart(flags, self.folder)
        self._write([], {})
        options = ["--shards", "1", "--no-console", "--address-range", f"127.{100 + number}.0.0/16"]
        with self._log.open("w") as log:
            self._process = subprocess.Popen(
                [*self._command, "up", self._manifests, *options],
                env=os.environ | flags.environment(),
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
            )
        eventually(lambda: self._is_ready() or self._process.poll() is not None, 30)
        if not self._is_ready():
            self.stop()
            raise RuntimeError(f"up did not start:\n{self._log.read_text()}")

    def _is_ready(self) -> bool:
        return "up: ready" in self._log.read_text()

    def _write(self, objects: list[Manifest], config: dict[str, str]) -> str:
        """Returns the name of a new Ingress, the marker, whose status shows that this version of the file is read."""
        self._version += 1
        marker = f"version-{self._version}"
        backend = {"service": {"name": "marker", "port": {"number": 80}}}
        rule = {"host": "marker.invalid", "http": {"paths": [{"path": "/", "pathType": "Prefix", "backend": backend}]}}
        service = manifest("v1", "Service", "marker", "marker", spec={"ports": [{"port": 80}]})
        service["metadata"]["annotations"] = {"shardway.dev/endpoints": "127.0.8.1:9"}
        # With one Service and one Secret in the folder, `up` adds no placeholders for missing ones.
        own = [
            service,
            manifest("v1", "Secret", "marker", "marker", type="Opaque", stringData={"auth": ""}),
            manifest("networking.k8s.io/v1", "Ingress", "marker", marker, spec={"ingressClassName": "nginx", "rules": [rule]}),
            manifest("v1", "ConfigMap", CONTROLLER_NAMESPACE, "ingress-nginx-controller", data=config),
        ]
        draft = self.folder / "draft"
        draft.write_text(json.dumps({"apiVersion": "v1", "kind": "List", "items": objects + own + self._of_chart}))
        draft.replace(self._manifests / "scenario.json")
        return marker

    def _run(self, *arguments: str | Path) -> subprocess.CompletedProcess[str]:
        return subprocess.run([*self._command, *arguments], check=False, capture_output=True, text=True, timeout=30)

    def serve(self, objects: list[Manifest], config: dict[str, str]) -> None:
        """One change can reach the shard in several revisions. A second change, of only the marker, comes after all of them."""
        for _ in range(2):
            marker = self._write(objects, config)
            waited = self._run("wait", f"ingress/{marker}", "-n", "marker", "--for", "create", "--for", "Propagated", "--timeout", "15s")
            if waited.returncode != 0:
                raise RuntimeError(f"the manifests are not served: {waited.stderr}\n{self._log.read_text()[-1000:]}")

    def reported_losses(self) -> dict[str, str]:
        """The annotations and keys that `migrate` calls omitted or refused, with its message."""
        findings = json.loads(self._run("migrate", self._manifests, "-o", "json", *self.flags.for_migrate()).stdout)["findings"]
        return {one["field"]: f"{one['verdict']}: {one['message']}" for one in findings if one["verdict"] in ("omitted", "refused")}

    def stop(self) -> None:
        self._process.send_signal(signal.SIGINT)
        try:
            self._process.wait(15)
        except subprocess.TimeoutExpired:
            self._process.kill()
            self._process.wait()
