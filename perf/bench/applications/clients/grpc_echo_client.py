"""grpcio's client against `GrpcJava.java`, which ends a whole connection if one call misbehaves."""

import contextlib
from queue import SimpleQueue

import grpc  # type: ignore[import-untyped]
from cases import DEADLINE_S, case, stop_shard
from grpc_channel import Channel, digest

LARGE = bytes(range(251)) * 12_000


class Conversation:
    """A call that the server has answered once, and that stays open until `finish`."""

    def __init__(self, channel: Channel) -> None:
        self.channel = channel
        self.questions: SimpleQueue[bytes | None] = SimpleQueue()
        self.answers = channel.grpc.stream_stream("/suite.Bytes/Chat")(
            iter(self.questions.get, None), timeout=DEADLINE_S
        )
        self.questions.put(b"first")
        next(self.answers)

    def finish(self) -> object:
        self.questions.put(LARGE)
        self.questions.put(None)
        return digest(self.answers), self.answers.code()

    def cancel(self) -> None:
        self.answers.cancel()
        self.questions.put(None)


@case
def large_message() -> object:
    return digest([Channel().call("Echo", LARGE)])


@case
def call_beside_a_token_that_the_server_refuses() -> object:
    conversation = Conversation(Channel())
    with contextlib.suppress(grpc.RpcError):
        Channel().call("Echo", b"", metadata=[("authorization", "t" * 12_000)])
    return conversation.finish()


@case
def call_beside_cancelled_ones() -> object:
    conversation = Conversation(Channel())
    for _ in range(3):
        channel = Channel()
        for _ in range(30):
            Conversation(channel).cancel()
    return conversation.finish()


@case
def call_during_a_drain() -> object:
    conversation = Conversation(Channel())
    stop_shard()
    return conversation.finish()
