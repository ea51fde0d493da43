"""Writes what your Raft does to raft-NAME.jsonl, which Flotilla's lab plays. README.md says how to call it."""

import enum
import json
import threading
import time


class RaftLog:
    def __init__(self, process, voters=()):
        self.process = str(process)
        self.set_voters(voters)
        self.lock = threading.Lock()
        self.file = open(f"raft-{process}.jsonl", "a+b", buffering=0)
        self.file.seek(0)
        # After a restart, append to the file and resume its event count.
        self.clock = {self.process: self.file.read().count(b"\n")}

    def set_voters(self, voters, old=()):
        """Names all voting servers, including this one. In a joint configuration, pass the old voters too."""
        voters, old = [str(name) for name in voters], [str(name) for name in old]
        self.voters = [voters, old] if old else voters

    def event(self, text, heard, term, role, voted_for, commit, log, first=1, commands=()):
        """Takes the clock that arrived, or None, and returns the clock to send.

        `commands` has the command of each entry in `log`. The command of a dummy entry must be None.
        """
        entries = list(log)
        for i, command in zip(range(len(entries)), commands or ()):
            entries[i] = _entry(entries[i], command)
        with self.lock:
            clock = dict(self.clock)
            for process, count in (heard or {}).items():
                clock[process] = max(count, clock.get(process, 0))
            clock[self.process] += 1
            self.clock = clock
            line = {"process": self.process, "event": text, "clock": clock, "time": _now_ms()}
            line.update(term=term, role=getattr(role, "name", role), votedFor=voted_for, commit=commit)
            line.update(log=entries, first=first, voters=self.voters)
            self.file.write(json.dumps(line, default=str).encode() + b"\n")
            return clock


def _now_ms():
    # Python 3.6 lacks time_ns.
    return time.time_ns() // 1_000_000 if hasattr(time, "time_ns") else int(time.time() * 1000)


def _entry(term, command):
    """Returns only the term if the command is None or has no JSON form."""
    if command is None:
        return term
    try:
        value = _canonical(command)
        json.dumps(value, allow_nan=False)
    except Exception:
        return term
    return {"term": term, "command": value}


def _canonical(value, depth=0):
    """Returns JSON data that depends neither on addresses nor on the order of a dict or set."""
    if depth > 50:
        raise ValueError("the command contains itself")
    if isinstance(value, enum.Enum):
        return _canonical(value.value, depth + 1)
    if value is None or isinstance(value, (str, int, float)):
        return value
    if isinstance(value, (bytes, bytearray)):
        return value.decode("utf-8", "backslashreplace")
    if isinstance(value, (list, tuple)):
        return [_canonical(item, depth + 1) for item in value]
    if isinstance(value, (set, frozenset)):
        return sorted((_canonical(item, depth + 1) for item in value), key=json.dumps)
    if not isinstance(value, dict):
        names = getattr(value, "__dataclass_fields__", None) or vars(value)
        value = {name: getattr(value, name) for name in names if not name.startswith("_")}
        if not value:
            raise TypeError("the command has no public attributes")
    pairs = [(_canonical(key, depth + 1), _canonical(item, depth + 1)) for key, item in value.items()]
    pairs = [(key if isinstance(key, str) else json.dumps(key), item) for key, item in pairs]
    return dict(sorted(pairs, key=json.dumps))
