"""A small Raft with one classic bug, marked BUG below, on a simulated network.

It writes raft-a.jsonl, raft-b.jsonl and raft-c.jsonl. buggy-raft.jsonl is these three files, concatenated.
"""

import heapq
import itertools
import random
import time

from raft_log import RaftLog

NAMES = ["a", "b", "c"]
HEARTBEAT_MS = 500


class Network:
    """Runs timers and delivers messages in virtual time."""

    def __init__(self):
        self.now = 0
        self.queue = []
        self.order = itertools.count()
        self.random = random.Random(1)
        self.isolated = None
        self.servers = {}

    def after(self, low_ms, high_ms, action):
        delay = low_ms + int(self.random.random() * (high_ms - low_ms))
        heapq.heappush(self.queue, (self.now + delay, next(self.order), action))

    def send(self, to, message):
        if self.isolated not in (to, message["sender"]):
            self.after(60, 120, lambda: self.servers[to].receive(message))

    def run(self, ms):
        end = self.now + ms
        while self.queue[0][0] <= end:
            self.now, _, action = heapq.heappop(self.queue)
            action()
        self.now = end

    def await_leader(self, above_term):
        while True:
            self.run(100)
            for server in self.servers.values():
                if server.role == "leader" and server.term > above_term:
                    return server


class Server:
    def __init__(self, name, network):
        self.name = name
        self.network = network
        self.peers = [peer for peer in NAMES if peer != name]
        self.term = 0
        self.role = "follower"
        self.voted_for = None
        self.log = [0]  # The term of each entry, after a dummy at index 0.
        self.commit = 0
        self.timer = 0
        self.trace = RaftLog(name, NAMES)
        self.say("starts")
        self.set_timer(1000, 2000, self.campaign)

    def say(self, text, heard=None):
        return self.trace.event(text, heard, self.term, self.role, self.voted_for, self.commit, self.log[1:])

    def send(self, to, kind, clock, **fields):
        self.network.send(to, {"kind": kind, "sender": self.name, "term": self.term, "clock": clock, **fields})

    def set_timer(self, low_ms, high_ms, action):
        self.timer += 1
        timer = self.timer
        self.network.after(low_ms, high_ms, lambda: timer == self.timer and action())

    def receive(self, message):
        if message["term"] > self.term:
            if self.role == "leader":
                self.set_timer(1000, 2000, self.campaign)
            self.term = message["term"]
            self.role = "follower"
            self.voted_for = None
        getattr(self, "on_" + message.pop("kind"))(**message)

    def campaign(self):
        self.term += 1
        self.role = "candidate"
        self.voted_for = self.name
        self.votes = {self.name}
        self.set_timer(1000, 2000, self.campaign)
        clock = self.say("asks for votes")
        for peer in self.peers:
            self.send(peer, "request_vote", clock, last_index=len(self.log) - 1, last_term=self.log[-1])

    def on_request_vote(self, sender, term, clock, last_index, last_term):
        # BUG: a longer log is not always more up to date (section 5.4.1). The correct test is
        # (last_term, last_index) >= (self.log[-1], len(self.log) - 1).
        is_up_to_date = last_index >= len(self.log) - 1
        granted = term == self.term and self.voted_for in (None, sender) and is_up_to_date
        if granted:
            self.voted_for = sender
            self.set_timer(1000, 2000, self.campaign)
        text = f"votes for {sender}" if granted else f"refuses to vote for {sender}"
        self.send(sender, "vote", self.say(text, clock), granted=granted)

    def on_vote(self, sender, term, clock, granted):
        if self.role == "candidate" and term == self.term and granted:
            self.votes.add(sender)
        if self.role != "candidate" or 2 * len(self.votes) <= len(NAMES):
            self.say(f"has the answer of {sender}", clock)
            return
        self.role = "leader"
        self.next = {peer: len(self.log) for peer in self.peers}
        self.match = {peer: 0 for peer in self.peers}
        self.say(f"wins with the vote of {sender}", clock)
        self.replicate()

    def propose(self):
        self.log.append(self.term)
        self.say("appends a command")

    def replicate(self):
        self.set_timer(HEARTBEAT_MS, HEARTBEAT_MS, self.replicate)
        clock = self.say("sends AppendEntries")
        for peer in self.peers:
            prev = self.next[peer] - 1
            entries = self.log[prev + 1 :]
            self.send(peer, "append", clock, prev=prev, prev_term=self.log[prev], entries=entries, commit=self.commit)

    def on_append(self, sender, term, clock, prev, prev_term, entries, commit):
        if term == self.term:
            self.role = "follower"
            self.set_timer(1000, 2000, self.campaign)
        if term < self.term or self.log[prev : prev + 1] != [prev_term]:
            self.send(sender, "appended", self.say("rejects AppendEntries", clock), match=None)
            return
        for index, entry in enumerate(entries, prev + 1):
            if self.log[index : index + 1] != [entry]:
                self.log[index:] = [entry]
        match = prev + len(entries)
        self.commit = max(self.commit, min(commit, match))
        self.send(sender, "appended", self.say("accepts AppendEntries", clock), match=match)

    def on_appended(self, sender, term, clock, match):
        is_current = self.role == "leader" and term == self.term
        if is_current and match is None:
            self.next[sender] = max(1, self.next[sender] - 1)
        elif is_current:
            self.match[sender] = max(self.match[sender], match)
            self.next[sender] = self.match[sender] + 1
            on_majority = sorted([len(self.log) - 1, *self.match.values()])[len(NAMES) // 2]
            if self.log[on_majority] == self.term:
                self.commit = max(self.commit, on_majority)
        self.say(f"has the answer of {sender}", clock)


network = Network()
time.time_ns = lambda: network.now * 1_000_000  # The logger's timestamps follow the virtual time.
network.servers = {name: Server(name, network) for name in NAMES}

first = network.await_leader(above_term=0)
first.propose()
network.run(1200)

# The isolated leader accepts commands that it cannot commit, so its log becomes the longest.
network.isolated = first.name
for _ in range(3):
    first.propose()
second = network.await_leader(above_term=first.term)
second.propose()
network.run(1200)

# The first leader returns, and the second one is cut off.
network.isolated = second.name
third = network.await_leader(above_term=second.term)
third.propose()
network.run(2500)
