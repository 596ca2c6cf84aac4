"""Certificates from the `openssl` program."""

import ssl
import subprocess
from dataclasses import dataclass
from pathlib import Path

ELLIPTIC = ("-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256")
RSA = ("-newkey", "rsa:2048")


def openssl(*arguments: str | Path) -> str:
    command = ["openssl", *map(str, arguments)]
    return subprocess.run(command, check=True, capture_output=True, text=True, stdin=subprocess.DEVNULL, timeout=20).stdout


@dataclass(frozen=True)
class Certificate:
    file: Path
    key: Path

    @property
    def der(self) -> bytes:
        return ssl.PEM_cert_to_DER_cert(self.file.read_text())

    def as_secret(self) -> dict[str, str]:
        return {"tls.crt": self.file.read_text(), "tls.key": self.key.read_text()}


def issue(stem: Path, name: str, *extensions: str, authority: Certificate | None = None, key: tuple[str, ...] = ELLIPTIC) -> Certificate:
    """Without an authority, the certificate signs itself and can sign others."""
    new = Certificate(Path(f"{stem}.crt"), Path(f"{stem}.key"))
    arguments: list[str | Path] = ["req", "-x509", *key, "-nodes", "-days", "30", "-subj", f"/CN={name}"]
    if authority:
        arguments += ["-CA", authority.file, "-CAkey", authority.key, "-addext", "basicConstraints=CA:FALSE"]
    for extension in extensions:
        arguments += ["-addext", extension]
    openssl(*arguments, "-keyout", new.key, "-out", new.file)
    return new


def good_status(certificate: Certificate, authority: Certificate) -> bytes:
    """The OCSP response that says that the certificate is valid."""
    serial = openssl("x509", "-in", certificate.file, "-noout", "-serial").strip().removeprefix("serial=")
    index, response = Path(f"{certificate.file}.index"), Path(f"{certificate.file}.ocsp")
    index.write_text(f"V\t491231000000Z\t\t{serial}\tunknown\t/CN=site\n")
    signer: list[str | Path] = ["-CA", authority.file, "-rsigner", authority.file, "-rkey", authority.key]
    openssl("ocsp", "-index", index, *signer, "-issuer", authority.file, "-cert", certificate.file, "-no_nonce", "-ndays", "1", "-respout", response)
    return response.read_bytes()
