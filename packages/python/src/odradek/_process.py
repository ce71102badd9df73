"""The client side of docs/reference/fixture-protocol.md."""

import itertools
import json
import os
import shutil
import subprocess
import sys
from collections import deque
from collections.abc import Mapping
from concurrent import futures
from contextlib import suppress
from queue import SimpleQueue
from threading import Lock, Thread
from typing import IO, Any

from ._errors import OdradekError
from ._executable import find_executable

JsonObject = dict[str, Any]

_EXIT_TIMEOUT_SECONDS = 10
_MAX_LOG_LINES = 20


class FixtureProcess:
    """A running ``odradek fixture``. Threads do all pipe I/O, so that a call can always time out."""

    def __init__(self, timeout: float) -> None:
        self._timeout = timeout
        self._owner_pid = os.getpid()
        self._ids = itertools.count(1)
        self._requests: SimpleQueue[bytes | None] = SimpleQueue()
        self._log_tail: deque[str] = deque(maxlen=_MAX_LOG_LINES)
        self._lock = Lock()
        self._pending: dict[int, futures.Future[JsonObject]] = {}
        self._exit_message: str | None = None
        self._data_directory: str | None = None
        self._process = _launch()
        self._log_reader = Thread(target=self._forward_log, args=[self._process.stderr], daemon=True)
        self._log_reader.start()
        Thread(target=self._write_requests, args=[self._process.stdin], daemon=True).start()
        Thread(target=self._read_responses, args=[self._process.stdout], daemon=True).start()

    def start(self, **params: object) -> JsonObject:
        result = self.call("start", **params)
        self._data_directory = result["dataDirectory"]
        return result

    def call(self, method: str, /, **params: object) -> JsonObject:
        if os.getpid() != self._owner_pid:
            raise OdradekError("CLOSED", "a forked process cannot control its parent's broker")
        result: futures.Future[JsonObject] = futures.Future()
        with self._lock:
            if self._exit_message is not None:
                raise OdradekError("CLOSED", self._exit_message)
            self._pending[self._send(method, params)] = result
        try:
            return result.result(self._timeout)
        except futures.TimeoutError:
            raise OdradekError("TIMEOUT", f"{method} timed out after {self._timeout} s") from None

    def close(self) -> None:
        if os.getpid() != self._owner_pid:
            return
        # Closing the pipe is not enough if a forked process has inherited it.
        with self._lock:
            self._send("close", {})
            data_directory, self._data_directory = self._data_directory, None
        self._requests.put(None)
        try:
            self._process.wait(_EXIT_TIMEOUT_SECONDS)
        except subprocess.TimeoutExpired:
            self._process.kill()
            self._process.wait()
            raise OdradekError("TIMEOUT", "odradek did not exit and was killed") from None
        finally:
            # A killed process cannot delete its data.
            if data_directory is not None:
                shutil.rmtree(data_directory, ignore_errors=True)
        if data_directory is not None and self._process.returncode != 0:
            raise OdradekError("CLOSED", self._describe_exit())

    def _send(self, method: str, params: Mapping[str, object]) -> int:
        request_id = next(self._ids)
        line = json.dumps({"id": request_id, "method": method, "params": params}, allow_nan=False)
        self._requests.put(f"{line}\n".encode())
        return request_id

    def _write_requests(self, stdin: IO[bytes]) -> None:
        # A broken pipe means that the process has exited, which the response reader reports.
        with suppress(OSError), stdin:
            while (line := self._requests.get()) is not None:
                stdin.write(line)
                stdin.flush()

    def _read_responses(self, stdout: IO[bytes]) -> None:
        with stdout:
            for line in stdout:
                try:
                    self._complete(json.loads(line))
                except KeyError, TypeError, ValueError:
                    self._fail_calls(f"invalid response from odradek: {line[:200]!r}")
                    return
        self._fail_calls(self._describe_exit())

    def _describe_exit(self) -> str:
        self._log_reader.join()
        return "\n".join([f"odradek exited with status {self._process.wait()}", *self._log_tail])

    def _complete(self, response: JsonObject) -> None:
        with self._lock:
            result = self._pending.pop(response["id"], None)
        if result is None:
            return
        if error := response.get("error"):
            result.set_exception(OdradekError(error["code"], error["message"]))
        else:
            result.set_result(response["result"])

    def _fail_calls(self, message: str) -> None:
        with self._lock:
            self._exit_message = message
            for result in self._pending.values():
                result.set_exception(OdradekError("CLOSED", message))

    def _forward_log(self, stderr: IO[bytes]) -> None:
        with stderr:
            for line in stderr:
                text = line.decode(errors="replace").rstrip()
                self._log_tail.append(text)
                # A test runner may close the stream that it substituted to capture output.
                with suppress(OSError, ValueError):
                    print(text, file=sys.stderr)


def _launch() -> subprocess.Popen[bytes]:
    executable = find_executable()
    try:
        return subprocess.Popen(
            [executable, "fixture"],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            # The executable contains Node.js, which would apply options meant for the user's own programs.
            env={name: value for name, value in os.environ.items() if not name.startswith("NODE_")},
            # The broker must survive a signal to the runner's process group in order to delete its data.
            start_new_session=True,
        )
    except OSError as error:
        raise OdradekError("LAUNCH_FAILED", f"cannot run {executable}: {error.strerror}") from error
