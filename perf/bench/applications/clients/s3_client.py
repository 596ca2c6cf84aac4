"""boto3 against SeaweedFS, which verifies the signature of each request."""

import hashlib
import io
import random
import socket
import uuid
from collections.abc import Callable
from typing import Any

import boto3  # type: ignore[import-untyped]
import urllib3
from boto3.s3.transfer import TransferConfig  # type: ignore[import-untyped]
from botocore.config import Config  # type: ignore[import-untyped]
from botocore.exceptions import ClientError  # type: ignore[import-untyped]
from cases import AUTHORITY_FILE, DEADLINE_S, IP, URL, case, expect

BUCKET = "suite"
# Each run has its own keys in one bucket, because SeaweedFS reserves files for each bucket.
PREFIX = f"{uuid.uuid4()}/"
LARGE = random.Random(1).randbytes(11 << 20)

# boto3 has no setting for the address of a name.
resolve = socket.getaddrinfo
socket.getaddrinfo = lambda _, *rest, **options: resolve(IP, *rest, **options)


def connect(secret: str, timeout_s: int = DEADLINE_S, attempts: int = 1) -> Any:
    config = Config(
        signature_version="s3v4",
        s3={"addressing_style": "path"},
        retries={"total_max_attempts": attempts, "mode": "standard"},
        read_timeout=timeout_s,
    )
    return boto3.client(
        "s3",
        "us-east-1",
        endpoint_url=URL.geturl(),
        verify=AUTHORITY_FILE,
        aws_access_key_id="suite",
        aws_secret_access_key=secret,
        config=config,
    )


s3 = connect("secret")
if BUCKET not in [bucket["Name"] for bucket in s3.list_buckets()["Buckets"]]:
    s3.create_bucket(Bucket=BUCKET)
    # Until SeaweedFS has its volumes, a write waits or gets 500. This one reaches it without a shard.
    patient = connect("secret", timeout_s=300, attempts=10)
    patient.put_object(Bucket=BUCKET, Key="first", Body=LARGE)


def at(key: str) -> dict[str, str]:
    return {"Bucket": BUCKET, "Key": PREFIX + key}


def digest(key: str, **options: str) -> str:
    return hashlib.sha256(
        s3.get_object(**at(key), **options)["Body"].read()
    ).hexdigest()


def error_code(request: Callable[[], object]) -> str:
    try:
        request()
    except ClientError as error:
        return str(error.response["Error"]["Code"])
    raise AssertionError("the request succeeded")


def write_and_read(keys: list[str]) -> list[str]:
    for key in keys:
        s3.put_object(**at(key), Body=key.encode())
    return [digest(key) for key in keys]


@case
def wrong_signature_is_refused_before_the_upload() -> object:
    code = error_code(
        lambda: connect("wrong").put_object(**at("refused"), Body=io.BytesIO(LARGE))
    )
    expect(code, "SignatureDoesNotMatch")
    return code


@case
def upload_after_100_continue() -> object:
    """With TLS, the body has the coding aws-chunked, with a checksum at its end."""
    return s3.put_object(**at("large"), Body=io.BytesIO(LARGE))["ETag"], digest("large")


@case
def upload_in_parts() -> object:
    s3.upload_fileobj(
        io.BytesIO(LARGE),
        **at("parts"),
        Config=TransferConfig(multipart_threshold=5 << 20, multipart_chunksize=5 << 20),
    )
    return s3.head_object(**at("parts"))["ETag"], digest("parts")


@case
def empty_object_with_metadata() -> object:
    s3.put_object(
        **at("empty"),
        Body=b"",
        Metadata={"Camel-Case": "two  spaces", "under_score": "1"},
        ContentType="text/x-empty",
    )
    head = s3.head_object(**at("empty"))
    return head["ContentLength"], head["ContentType"], head["Metadata"]


@case
def ranges_and_conditions() -> object:
    tag = s3.head_object(**at("large"))["ETag"]
    return (
        digest("large", Range="bytes=1000-2000000"),
        error_code(lambda: digest("large", IfNoneMatch=tag)),
        error_code(lambda: digest("large", IfMatch='"other"')),
    )


@case
def keys_with_special_characters() -> object:
    keys = write_and_read(
        [
            f"special/{name}"
            for name in [
                "a b+c",
                "größe~",
                "100%",
                "a=b&c?d#e",
                "semi;colon",
                "a//b",
                "(a)[b]{c}*'",
            ]
        ]
    )
    listed = s3.list_objects_v2(
        Bucket=BUCKET, Prefix=f"{PREFIX}special/", Delimiter="/"
    )["Contents"]
    return keys, [entry["Key"].removeprefix(PREFIX) for entry in listed]


@case
def keys_with_dot_segments() -> object:
    return write_and_read(["./report.csv", "a/../b"])


@case
def presigned_upload_and_download() -> object:
    http = urllib3.PoolManager(
        ca_certs=AUTHORITY_FILE, retries=False, timeout=DEADLINE_S
    )
    put = http.request(
        "PUT", s3.generate_presigned_url("put_object", at("signed ü")), body=b"signed"
    )
    get = http.request(
        "GET",
        s3.generate_presigned_url(
            "get_object",
            {**at("signed ü"), "ResponseContentDisposition": 'inline; filename="a b"'},
        ),
    )
    expect((put.status, get.status), (200, 200))
    return get.data, get.headers["content-disposition"]


@case
def copy_and_delete() -> object:
    s3.copy_object(**at("copy"), CopySource=at("large"))
    copied = digest("copy")
    return (
        copied,
        s3.delete_object(**at("copy"))["ResponseMetadata"]["HTTPStatusCode"],
        error_code(lambda: digest("copy")),
    )
