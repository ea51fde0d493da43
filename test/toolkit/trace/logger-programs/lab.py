"""One server of the run that loggers.real.test.ts describes."""

import sys

from raft_log import RaftLog


class Op:
    def __init__(self, keys):
        self.keys = set(keys)
        self.data = b"\xff"
        self.by_pair = {(1, key): None for key in keys}
        self._local = id(self)


name, suffix = sys.argv[1:]
keys = "xyz" if name == "a" else "zyx"
loop = []
loop.append(loop)
commands = [None, '"é\\\n😀' + suffix, {key: "wxyz".index(key) for key in keys}, Op(keys), loop, float("nan")]
terms = [0, 1, 1, 1, 1, 1]
trace = RaftLog(name, ["a", "b"])
if name == "a":
    trace.event("asks", None, 1, "candidate", "a", 0, [])
    trace.event("leads", {"a": 1, "b": 1}, 1, "leader", "a", 0, terms, 0, commands)
    trace.event("commits", {"a": 2, "b": 2}, 1, "leader", "a", 5, terms, 0, commands)
else:
    trace.event("votes", {"a": 1}, 1, "follower", "a", 0, [])
    trace.event("appends", {"a": 2, "b": 1}, 1, "follower", "a", 0, terms, 0, commands)
    RaftLog(name, ["a", "b"]).event("starts", None, 1, "follower", "a", 0, terms, 0)
