/**
 * Tests that the output of `examples/loggers` can be read as a trace. Only the Python logger runs, because it needs no
 * compiler. `loggers.real.test.ts` runs all of them.
 */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { expect, test } from 'vitest';
import { readTrace } from '../../../toolkit/trace/formats/read-trace.ts';
import { remarksIn } from './read-traces.ts';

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

const env = { ...process.env, PYTHONPATH: resolve('examples/loggers'), PYTHONDONTWRITEBYTECODE: '1' };
const hasPython = spawnSync('python3', ['--version']).status === 0;

test.skipIf(!hasPython)(
  'the Python logger writes a valid trace across messages, a restart and concurrent threads',
  () => {
    const folder = mkdtempSync(join(tmpdir(), 'flotilla-logger-'));
    try {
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

/** Runs a Raft implementation in Python, and returns the concatenated logs of its servers. */
function traceOf(source: string): string {
  const folder = mkdtempSync(join(tmpdir(), 'flotilla-logger-'));
  try {
    expect(spawnSync('python3', ['-c', source], { cwd: folder, env, encoding: 'utf8' }).stderr).toBe('');
    return ['a', 'b', 'c'].map((name) => readFileSync(join(folder, `raft-${name}.jsonl`), 'utf8')).join('');
  } finally {
    rmSync(folder, { recursive: true });
  }
}

test.skipIf(!hasPython)('the sample is the output of buggy_raft.py, which passes once its bug is fixed', () => {
  const source = readFileSync('examples/loggers/buggy_raft.py', 'utf8');
  const sample = readFileSync('examples/loggers/buggy-raft.jsonl', 'utf8');
  expect(traceOf(source)).toBe(sample);
  expect(readTrace(sample).broken?.message).toContain('Leader Completeness');

  const fixed = source.replace(
    'is_up_to_date = last_index >= len(self.log) - 1',
    'is_up_to_date = (last_term, last_index) >= (self.log[-1], len(self.log) - 1)',
  );
  expect(remarksIn(readTrace(traceOf(fixed)))).toEqual([expect.stringMatching(/^No rule is broken/)]);
});
