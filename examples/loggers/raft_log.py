"""Writes what your Raft does to raft-NAME.jsonl, which Flotilla's lab plays. README.md says how to call it."""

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
        # After a crash the file goes on, and so does the count of its events.
        self.clock = {self.process: self.file.read().count(b"\n")}

    def set_voters(self, voters, old=()):
        """Names all voting servers, including this one. In a joint configuration, pass the old voters too."""
        voters, old = [str(name) for name in voters], [str(name) for name in old]
        self.voters = [voters, old] if old else voters

    def event(self, text, heard, term, role, voted_for, commit, log, first=1):
        """Takes the clock that arrived, or None, and returns the clock to send."""
        with self.lock:
            clock = dict(self.clock)
            for process, count in (heard or {}).items():
                clock[process] = max(count, clock.get(process, 0))
            clock[self.process] += 1
            self.clock = clock
            line = {"process": self.process, "event": text, "clock": clock, "time": time.time_ns() // 1_000_000}
            line |= {"term": term, "role": getattr(role, "name", role), "votedFor": voted_for, "commit": commit}
            line |= {"log": list(log), "first": first, "voters": self.voters}
            self.file.write(json.dumps(line, default=str).encode() + b"\n")
            return clock
