"""psql against PostgreSQL, through a TCPRoute."""

import hashlib
import subprocess

from cases import DEADLINE_S, IP, URL, case, expect, stop_shard

ROWS = "select repeat(md5(n::text), 30) from generate_series(1, 5000) as n;\n"


def start() -> "subprocess.Popen[str]":
    server = f"host={IP} port={URL.port} user=suite dbname=postgres sslmode=disable"
    command = ["psql", "--no-psqlrc", "--quiet", "--no-align", "--tuples-only", server]
    pipe = subprocess.PIPE
    return subprocess.Popen(command, stdin=pipe, stdout=pipe, stderr=pipe, text=True)


def finish(psql: "subprocess.Popen[str]", statements: str) -> str:
    output, error = psql.communicate(statements, timeout=DEADLINE_S)
    expect((psql.returncode, error), (0, ""))
    return hashlib.sha256(output.encode()).hexdigest()


@case
def large_result() -> object:
    return finish(start(), ROWS)


@case
def large_copy() -> object:
    rows = "".join(f"{number:01000}\n" for number in range(5000))
    copy = f"create temporary table t (a text);\ncopy t from stdin;\n{rows}\\.\n"
    return finish(start(), copy + "select md5(string_agg(a, '' order by a)) from t;\n")


@case
def last_error_of_a_terminated_session() -> object:
    statement = "select pg_terminate_backend(pg_backend_pid());\n"
    return start().communicate(statement, timeout=DEADLINE_S)[1].splitlines()[0]


@case
def silent_query_during_a_drain() -> object:
    psql = start()
    assert psql.stdin is not None and psql.stdout is not None
    print("select 1;", file=psql.stdin, flush=True)
    expect(psql.stdout.readline(), "1\n")
    stop_shard()
    return finish(psql, "select pg_sleep(6);\n" + ROWS)
