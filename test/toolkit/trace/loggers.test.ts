/**
 * Tests that the output of `examples/loggers` can be read as a trace. Only the Python logger runs, because it needs no
 * compiler.
 */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { expect, test } from 'vitest';
import { readTrace } from '../../../toolkit/trace/formats/read-trace.ts';

const program = `
from enum import IntEnum
from threading import Thread
from raft_log import RaftLog

a, b = RaftLog("a"), RaftLog("b")
asked = a.event("asks for votes", None, 1, "candidate", "a", 0, [])
vote = b.event("votes for a", asked, 1, "follower", "a", 0, [])
sent = a.event("leads", vote, 1, IntEnum("Role", "FOLLOWER CANDIDATE LEADER").LEADER, "a", 1, [1])
b.event("has the entry", sent, 1, "follower", "a", 1, [1])
a = RaftLog("a")
sent = a.event("starts again", None, 1, "follower", "a", 0, [1])
b.event("hears of a", sent, 1, "follower", "a", 1, [1])

def work():
    for _ in range(50):
        b.event("works", None, 1, "follower", "a", 1, [1])

threads = [Thread(target=work) for _ in range(4)]
for thread in threads: thread.start()
for thread in threads: thread.join()
`;

const hasPython = spawnSync('python3', ['--version']).status === 0;

test.skipIf(!hasPython)(
  'the Python logger writes a valid trace across messages, a restart and concurrent threads',
  () => {
    const folder = mkdtempSync(join(tmpdir(), 'flotilla-logger-'));
    try {
      const env = { ...process.env, PYTHONPATH: resolve('examples/loggers'), PYTHONDONTWRITEBYTECODE: '1' };
      expect(spawnSync('python3', ['-c', program], { cwd: folder, env, encoding: 'utf8' }).stderr).toBe('');
      const [a = '', b = ''] = ['a', 'b'].map((name) => readFileSync(join(folder, `raft-${name}.jsonl`), 'utf8'));
      const { records, broken } = readTrace(b + a);
      expect(broken).toBeNull();
      expect(
        records.flatMap((record) => (record.name === 'Flight' ? [`${record.msg.from} ${record.msg.to}`] : [])),
      ).toEqual(['a b', 'b a', 'a b', 'a b']);
      const counts = b
        .trimEnd()
        .split('\n')
        .map((line) => (JSON.parse(line) as { clock: { b: number } }).clock.b);
      expect(counts).toEqual(Array.from({ length: 203 }, (_, i) => i + 1));
    } finally {
      rmSync(folder, { recursive: true });
    }
  },
);
