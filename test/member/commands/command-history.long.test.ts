/** Retention and lookup of applied commands in `CommandHistory`. */
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { describe, expect, test } from 'vitest';
import type { NodeId } from '../../../src/core/types.ts';
import { RaftError } from '../../../src/errors.ts';
import type { AppliedCommand } from '../../../src/machine/log/committed-command.ts';
import { CommandHistory } from '../../../src/member/commands/command-history.ts';

const command = (index: number, bytes = 1): AppliedCommand => ({
  entry: { index, term: 1, kind: 'command', data: new Uint8Array(bytes) },
  time: 0,
  proposer: 'a' as NodeId,
  version: 1,
  isApplied: true,
  value: new Uint8Array(0),
});

/** Returns the index of the first command at or after `from`, or the error code and the first available index. */
function next(history: CommandHistory, from: number): string {
  try {
    return String(history.next(from)?.entry.index ?? 'none yet');
  } catch (error) {
    if (!(error instanceof RaftError)) throw error;
    return `${error.code} ${error.firstIndex}`;
  }
}

describe('the history', () => {
  test('returns the first command at or after an index, skipping other entries', () => {
    const history = new CommandHistory({ commands: 100, bytes: 1000 });
    expect([next(history, 1), next(history, 50)]).toEqual(['none yet', 'none yet']);
    for (const index of [2, 5, 6, 9]) history.add(command(index));
    const places = [1, 2, 3, 5, 6, 7, 9, 10].map((from) => next(history, from));
    expect(places).toEqual(['2', '2', '5', '5', '6', '9', '9', 'none yet']);
  });

  test('evicts the oldest commands beyond its count limit, and reports the first available index', () => {
    const history = new CommandHistory({ commands: 3, bytes: 1000 });
    for (let index = 2; index <= 10; index += 2) history.add(command(index));
    // Index 4 was evicted, and index 5 had no command.
    expect([4, 5, 6].map((from) => next(history, from))).toEqual(['COMPACTED 5', '6', '6']);
  });

  test('evicts the oldest commands beyond its byte limit, but always retains the latest', () => {
    const history = new CommandHistory({ commands: 100, bytes: 10 });
    for (let index = 1; index <= 5; index++) history.add(command(index, 4));
    expect([3, 4].map((from) => next(history, from))).toEqual(['COMPACTED 4', '4']);
    history.add(command(6, 100));
    expect([5, 6].map((from) => next(history, from))).toEqual(['COMPACTED 6', '6']);
  });

  test('releases the memory of evicted commands', async () => {
    setFlagsFromString('--expose-gc');
    const collectGarbage = runInNewContext('gc') as () => void;
    const history = new CommandHistory({ commands: 100, bytes: 1_000_000 });
    const commands = Array.from({ length: 1000 }, (_, i) => {
      const added = command(i + 1, 100_000);
      history.add(added);
      return new WeakRef(added.entry);
    });
    // A `WeakRef` keeps its target alive until the current task ends.
    await new Promise(setImmediate);
    collectGarbage();
    expect(commands.filter((one) => one.deref() !== undefined)).toHaveLength(10);
    expect(next(history, 991)).toBe('991');
  });

  test('keeps each result with its command', () => {
    const history = new CommandHistory({ commands: 100, bytes: 1e9 });
    const resultOf = (index: number): Uint8Array => new Uint8Array(index % 5).fill(index);
    for (let index = 1; index <= 200; index++) {
      history.add({ ...command(index), isApplied: index % 3 > 0, value: resultOf(index) });
      for (let from = Math.max(1, index - 99); from <= index; from++) {
        expect(history.next(from)).toMatchObject({ isApplied: from % 3 > 0, value: resultOf(from) });
      }
    }
  });

  test('restarts after the index of a snapshot', () => {
    const history = new CommandHistory({ commands: 100, bytes: 1000 });
    history.add(command(1));
    history.restart(20);
    expect([20, 21].map((from) => next(history, from))).toEqual(['COMPACTED 21', 'none yet']);
    history.add(command(22));
    expect(next(history, 21)).toBe('22');
  });

  test('returns the correct commands after many evictions', () => {
    const history = new CommandHistory({ commands: 50, bytes: 1e9 });
    for (let index = 1; index <= 10_000; index++) {
      history.add(command(index));
      const first = Math.max(1, index - 49);
      expect(next(history, first)).toBe(String(first));
      expect(next(history, index)).toBe(String(index));
      if (first > 1) expect(next(history, first - 1)).toBe(`COMPACTED ${first}`);
    }
  });
});
