"""Checks that a SQL join stays within its memory limit when its state is ten times as large.

    large_state.py --vltava BINARY [--limit-mib 512] [--row-bytes 1000] [--partitions 4]

A worker sizes its caches from the memory limit of its container. It runs in a mount namespace in
which `memory.max` shows that limit. Nothing enforces it, so an excess is measured instead of killed.

The worker loads a table of random text, and joins probes with rows from the whole table. A second
worker restores the state into an empty directory, and joins further probes. The script fails if a
result is wrong, or if the peak resident memory (VmHWM) of a worker exceeds the limit. RssAnon is
sampled, and excludes the pages of the binary, which the kernel can reclaim.
"""

import argparse
import base64
import json
import random
import shutil
import socket
import subprocess
import sys
import tempfile
import threading
import time
from collections import Counter
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

MIB = 1 << 20
STATE_FACTOR = 10
PROBES = 20_000
DEADLINE_S = 1200
SAMPLE_INTERVAL_S = 0.02
SQL = """
CREATE SOURCE items (id bigint, payload text);
CREATE SOURCE probes (id bigint, item_id bigint);
CREATE MATERIALIZED VIEW matches AS
SELECT p.id, i.payload FROM probes p JOIN items i ON i.id = p.item_id;
"""
SHOW_LIMIT = (
    'mount -t tmpfs none /sys/fs/cgroup && echo "$0" > /sys/fs/cgroup/memory.max && exec "$@"'
)


@dataclass(frozen=True)
class Setup:
    vltava: str
    directory: Path
    bootstrap: str
    limit_bytes: int
    row_bytes: int

    @property
    def rows(self) -> int:
        return STATE_FACTOR * self.limit_bytes // self.row_bytes + 1

    def command(self, *arguments: str) -> list[str]:
        return [self.vltava, *arguments, "--bootstrap", self.bootstrap]

    def payload(self, item: int) -> str:
        """Returns text in which LZ4 finds nothing to compress."""
        data = random.Random(item).randbytes(self.row_bytes)
        return base64.b64encode(data).decode()[: self.row_bytes]


@contextmanager
def running(command: list[str], log: Path) -> Iterator[subprocess.Popen[bytes]]:
    with log.open("wb") as file, subprocess.Popen(command, stdout=file, stderr=file) as process:
        try:
            yield process
        except BaseException:
            print(log.read_text()[-4000:], file=sys.stderr)
            raise
        finally:
            process.terminate()


def produce(setup: Setup, topic: str, rows: Iterable[dict[str, object]]) -> None:
    with subprocess.Popen(setup.command("produce", topic), stdin=subprocess.PIPE) as producer:
        assert producer.stdin is not None
        producer.stdin.writelines(json.dumps(row).encode() + b"\n" for row in rows)
    if producer.returncode != 0:
        sys.exit(f"cannot produce to {topic}")


def memory_bytes(pid: int, field: str) -> int:
    """Returns a field of the process's status, or 0 if the process has exited."""
    lines = Path(f"/proc/{pid}/status").read_text().splitlines()
    return sum(int(line.split()[1]) * 1024 for line in lines if line.startswith(f"{field}:"))


@contextmanager
def sampled(pid: int, field: str) -> Iterator[list[int]]:
    samples: list[int] = []
    stop = threading.Event()

    def sample() -> None:
        while not stop.wait(SAMPLE_INTERVAL_S):
            samples.append(memory_bytes(pid, field))

    thread = threading.Thread(target=sample)
    thread.start()
    try:
        yield samples
    finally:
        stop.set()
        thread.join()


def wait_for_matches(setup: Setup, expected: Counter[tuple[int, str]]) -> None:
    consume = setup.command(
        "consume", "matches", "--from-beginning", "--isolation-level=read_committed"
    )
    count = f"--max={expected.total()}"
    subprocess.run([*consume, count], stdout=subprocess.DEVNULL, check=True, timeout=DEADLINE_S)


def check_matches(setup: Setup, expected: Counter[tuple[int, str]]) -> None:
    consume = setup.command(
        "consume", "matches", "--from-beginning", "--isolation-level=read_committed", "--exit"
    )
    rows = map(json.loads, subprocess.check_output(consume).splitlines())
    found = Counter((row["id"], row["payload"]) for row in rows)
    if found != expected:
        missing, extra = (expected - found).total(), (found - expected).total()
        sys.exit(f"the view lacks {missing} rows, and has {extra} wrong ones")


def measure(setup: Setup, phase: str, expected: Counter[tuple[int, str]]) -> bool:
    """Runs a worker with an empty state directory. Returns whether it stayed within the limit."""
    state = setup.directory / "state"
    app = setup.directory / "app.yaml"
    namespace = ["unshare", "--map-root-user", "--mount", "sh", "-c", SHOW_LIMIT]
    streams = setup.command("streams", f"--app={app}", f"--state-dir={state}")
    command = [*namespace, str(setup.limit_bytes), *streams]
    started = time.monotonic()
    with running(command, setup.directory / f"{phase}.log") as worker:
        with sampled(worker.pid, "RssAnon") as anonymous:
            # The first probes show that the worker has the last rows. The others then read old ones.
            last = range(setup.rows - PROBES, setup.rows)
            for items in [last, random.Random(phase).sample(range(setup.rows), PROBES)]:
                probes = list(enumerate(items, start=expected.total()))
                expected.update((probe, setup.payload(item)) for probe, item in probes)
                produce(setup, "probes", ({"id": probe, "item_id": item} for probe, item in probes))
                wait_for_matches(setup, expected)
        peak = memory_bytes(worker.pid, "VmHWM")
    check_matches(setup, expected)
    state_bytes = sum(file.stat().st_size for file in state.rglob("*") if file.is_file())
    shutil.rmtree(state)
    print(
        f"{phase}: VmHWM {peak // MIB} MiB, RssAnon {max(anonymous) // MIB} MiB, "
        f"state directory {state_bytes // MIB} MiB, {expected.total()} exact rows, "
        f"{time.monotonic() - started:.0f} s",
        flush=True,
    )
    return peak <= setup.limit_bytes


def free_address() -> str:
    with socket.create_server(("127.0.0.1", 0)) as server:
        return f"127.0.0.1:{server.getsockname()[1]}"


def run(setup: Setup, partitions: int) -> bool:
    app = {
        "apiVersion": "vltava.dev/v1alpha1",
        "kind": "StreamsApp",
        "metadata": {"name": "large-state"},
        "spec": {"clusterRef": {"name": "demo"}, "sql": SQL},
    }
    (setup.directory / "app.yaml").write_text(json.dumps(app))
    broker = [setup.vltava, "broker", "--node-id=1", f"--data-dir={setup.directory / 'broker'}"]
    broker += [f"--listen={setup.bootstrap}", f"--advertise={setup.bootstrap}"]
    broker += [f"--admin-listen={free_address()}"]
    with running(broker, setup.directory / "broker.log"):
        for topic in ["items", "probes", "matches"]:
            create = setup.command("topic", "create", topic, f"--partitions={partitions}")
            subprocess.run(create, stdout=subprocess.DEVNULL, check=True)
        items = range(setup.rows)
        produce(setup, "items", ({"id": item, "payload": setup.payload(item)} for item in items))
        print(f"limit {setup.limit_bytes // MIB} MiB, {setup.rows} rows of {setup.row_bytes} bytes")
        expected: Counter[tuple[int, str]] = Counter()
        return all([measure(setup, phase, expected) for phase in ["load", "restore"]])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--vltava", required=True, help="a binary with the feature sql")
    parser.add_argument("--limit-mib", type=int, default=512)
    parser.add_argument("--row-bytes", type=int, default=1000)
    parser.add_argument("--partitions", type=int, default=4)
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="large-state-") as directory:
        limit_bytes = arguments.limit_mib * MIB
        address = free_address()
        setup = Setup(arguments.vltava, Path(directory), address, limit_bytes, arguments.row_bytes)
        if not run(setup, arguments.partitions):
            sys.exit("a worker has exceeded the memory limit")


if __name__ == "__main__":
    main()
