"""grpcio's client against `grpc_server.py`."""

import time
import uuid
from collections.abc import Callable, Iterator
from queue import SimpleQueue
from typing import Any

import grpc  # type: ignore[import-untyped]
from cases import DEADLINE_S, case
from grpc_channel import Channel, digest


def failure(call: Callable[[], object]) -> Any:
    try:
        call()
    except grpc.RpcError as error:
        return error
    raise AssertionError("the call succeeded")


def wait_until_stalled(progress: Callable[[], int]) -> None:
    """Waits until flow control has stopped a sender, or until it has sent everything."""
    before = 0
    until = time.monotonic() + DEADLINE_S
    while (now := progress()) != before or now == 0:
        if time.monotonic() > until:
            raise TimeoutError(f"the sender is at message {now}")
        before = now
        time.sleep(0.5)


@case
def metadata_in_both_directions() -> object:
    metadata = [("note", "a"), ("note", "b, c"), ("note-bin", bytes(range(256)))]
    channel = Channel()
    reply, call = channel.grpc.unary_unary("/suite.Bytes/Echo").with_call(
        b"", metadata=metadata, timeout=DEADLINE_S
    )
    # Only values of the same name have an order (RFC 9110 section 5.3).
    parts = (call.initial_metadata(), call.trailing_metadata())
    return reply, [
        [value for name, value in part if name == wanted]
        for part in parts
        for wanted in ("note", "note-bin")
    ]


@case
def large_and_compressed_messages() -> object:
    message = bytes(range(251)) * 12_000
    return [
        digest([Channel().call("Echo", message, compression=kind)])
        for kind in (None, grpc.Compression.Gzip)
    ]


@case
def error_with_large_details() -> object:
    error = failure(lambda: Channel().call("Fail", b"d" * 20_000))
    return (
        error.code(),
        error.details(),
        len(dict(error.trailing_metadata())["details-bin"]),
    )


@case
def unknown_method() -> object:
    return failure(lambda: Channel().call("Missing", b"")).code()


@case
def deadline() -> object:
    return failure(
        lambda: Channel().call("Wait", uuid.uuid4().bytes, timeout=0.3)
    ).code()


@case
def deadline_reaches_the_server() -> object:
    return Channel().call("HasDeadline", b"")


@case
def cancellation_reaches_the_server() -> object:
    channel, name = Channel(), uuid.uuid4().bytes
    stream = channel.stream("Watch", name)
    first = next(stream)
    stream.cancel()
    return first, channel.call("Wait", name)


@case
def conversation() -> object:
    channel = Channel()
    questions: SimpleQueue[bytes | None] = SimpleQueue()
    answers = channel.grpc.stream_stream("/suite.Bytes/Chat")(
        iter(questions.get, None), timeout=DEADLINE_S
    )
    seen = []
    for number in range(100):
        questions.put(b"question %d" % number)
        seen.append(next(answers))
    questions.put(None)
    return digest([*seen, *answers]), answers.code()


@case
def refusal_during_an_upload() -> object:
    channel = Channel()
    error = failure(channel.upload("Refuse", [b"u" * 100_000] * 100).result)
    return error.code(), error.details(), channel.call("Echo", b"after")


@case
def burst_of_small_messages_from_the_client() -> object:
    channel = Channel()
    return channel.upload("Upload", (b"%d" % number for number in range(5000))).result()


@case
def burst_of_small_messages_to_a_paused_client() -> object:
    reader, other, name = Channel(), Channel(), uuid.uuid4().hex
    stream = reader.download(12_000, 20, name)
    first = next(stream)
    wait_until_stalled(lambda: int(other.call("Progress", name.encode())))
    return digest([first, *stream])


@case
def calls_beside_paused_downloads() -> object:
    reader, other, name = Channel(), Channel(), uuid.uuid4().hex
    streams = [reader.download(32, 64 << 10, name) for _ in range(12)]
    wait_until_stalled(lambda: int(other.call("Progress", name.encode())))
    beside = [
        digest([channel.call("Echo", b"b" * 100_000)]) for channel in (reader, other)
    ]
    return beside, [digest(stream) for stream in streams]


@case
def calls_beside_paused_uploads() -> object:
    writer, other, name = Channel(), Channel(), uuid.uuid4().bytes
    sent = []

    def messages() -> Iterator[bytes]:
        for number in range(32):
            sent.append(number)
            yield bytes([number]) * (64 << 10)

    uploads = [
        writer.upload("Upload", messages(), metadata=[("after-bin", name)])
        for _ in range(12)
    ]
    wait_until_stalled(lambda: len(sent))
    beside = [
        digest([channel.call("Echo", b"b" * 100_000)]) for channel in (writer, other)
    ]
    other.call("Signal", name)
    return beside, [upload.result() for upload in uploads]


@case
def more_open_streams_than_one_connection_carries() -> object:
    channels, name = [Channel() for _ in range(3)], uuid.uuid4().bytes
    streams = [channel.stream("Watch", name) for channel in channels for _ in range(60)]
    firsts = [next(stream) for stream in streams]
    channels[0].call("Signal", name)
    return digest(firsts), digest(message for stream in streams for message in stream)
