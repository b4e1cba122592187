"""The PostgreSQL and Vltava processes of the TPC-H suite."""

import os
import signal
import socket
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path


def free_port() -> int:
    with socket.socket() as listener:
        listener.bind(("127.0.0.1", 0))
        return int(listener.getsockname()[1])


@contextmanager
def postgres(binaries: Path, directory: Path) -> Iterator[int]:
    """Runs a new PostgreSQL server with logical replication, and yields its port."""
    # PostgreSQL does not run as root.
    user = "postgres" if os.geteuid() == 0 else None
    directory.mkdir()
    if user:
        subprocess.run(["chown", user, directory], check=True)

    def run(program: str, *arguments: str) -> None:
        command = [str(binaries / program), "-D", str(directory), *arguments]
        subprocess.run(command, check=True, user=user, cwd="/", stdout=subprocess.DEVNULL)

    port = free_port()
    options = f"-h 127.0.0.1 -p {port} -k '' -c wal_level=logical -c jit=off"
    run("initdb", "--username=postgres", "--auth=trust", "--locale=C.UTF-8", "--no-sync")
    run("pg_ctl", "start", "-o", options, "-l", str(directory / "log"))
    try:
        yield port
    finally:
        run("pg_ctl", "stop", "-m", "immediate")


class Vltava:
    """A `vltava up` process that keeps its ports and its data when it is restarted."""

    def __init__(self, binary: Path, directory: Path) -> None:
        kafka_port = free_port()
        self.bootstrap = f"127.0.0.1:{kafka_port}"
        self.manifest = directory / "tpch.yaml"
        self.log = directory / "vltava.log"
        self.cpu_seconds = 0.0
        self.peak_kib = 0
        self.process: subprocess.Popen[bytes] | None = None
        self.command = [
            str(binary),
            "up",
            f"--file={self.manifest}",
            f"--data-dir={directory / 'data'}",
            f"--kafka-port={kafka_port}",
            f"--registry-port={free_port()}",
            "--connect-port=0",
            "--no-console",
            "--no-sql",
        ]

    def start(self) -> None:
        with self.log.open("ab") as log:
            self.process = subprocess.Popen(self.command, stdout=log, stderr=log)

    def check_running(self) -> None:
        if self.process is None or self.process.poll() is not None:
            raise RuntimeError(f"vltava has exited; see {self.log}")

    def kill(self) -> None:
        """Sends SIGKILL, and adds the resource usage of the process to the totals."""
        if self.process is None or self.process.poll() is not None:
            return
        os.kill(self.process.pid, signal.SIGKILL)
        _, self.process.returncode, usage = os.wait4(self.process.pid, 0)
        self.cpu_seconds += usage.ru_utime + usage.ru_stime
        self.peak_kib = max(self.peak_kib, usage.ru_maxrss)
