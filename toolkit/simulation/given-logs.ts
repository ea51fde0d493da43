/**
 * Initial logs for members, as in the figures of the Raft paper. Each log is a string short enough for a URL: `1x=3 1 |
 * 2y=1` has three entries, with the terms 1, 1 and 2. The second is a no-op, and the two before `|` are committed.
 */
import { invalid } from '../../src/arguments.ts';
import type { Entry, NodeId, PersistentState } from '../../src/core/types.ts';
import { encodeCommand, encodeLogCommand, sessionId } from '../../src/machine/log/log-command.ts';
import { registers } from './clients/register-machine.ts';

const entryForm = /^([1-9]\d?)(?:([a-z])=(\w{1,10}))?$/;
const maxEntries = 30;

interface GivenLog {
  readonly entries: readonly string[];
  /** The number of leading entries that the member knows to be committed. */
  readonly commit: number;
}

function readLog(log: string): GivenLog {
  const words = (text: string): readonly string[] => text.split(' ').filter((word) => word !== '');
  const [before = '', ...after] = log.split('|');
  const committed = words(before);
  return { entries: [...committed, ...words(after.join(' '))], commit: after.length === 0 ? 0 : committed.length };
}

/**
 * Validates that Raft could have produced these logs: terms never decrease, the logs satisfy log matching (Raft paper,
 * section 5.3), and a majority holds each committed entry.
 * @throws RaftError INVALID_ARGUMENT
 */
export function checkLogs(given: readonly string[], members: number): void {
  const logs = given.map(readLog);
  if (logs.length > members)
    throw invalid(`there are ${logs.length} logs for ${members} members: pass at most one per member`);
  const known = new Map<string, string>();
  for (const [i, { entries }] of logs.entries()) {
    if (entries.length > maxEntries) throw invalid(`logs[${i}] has more than ${maxEntries} entries`);
    let before = 0;
    for (const [at, text] of entries.entries()) {
      const term = Number(entryForm.exec(text)?.[1] ?? 0);
      if (term === 0)
        throw invalid(
          `logs[${i}] has "${text}", which is not a valid entry: write a term (1), or a term and a write (1x=3)`,
        );
      if (term < before) throw invalid(`logs[${i}] goes back from term ${before} to ${term}: terms must not decrease`);
      before = term;
      const prefix = entries.slice(0, at + 1).join(' ');
      if ((known.get(`${at} ${term}`) ?? prefix) !== prefix) {
        throw invalid(
          `logs[${i}] violates Log Matching: another log also has entry ${at + 1} of term ${term}, but differs at or before it`,
        );
      }
      known.set(`${at} ${term}`, prefix);
    }
  }
  for (const [i, { entries, commit }] of logs.entries()) {
    const holds = (other: GivenLog): boolean =>
      entries.slice(0, commit).every((text, at) => other.entries[at] === text);
    if (logs.filter(holds).length <= members / 2 && commit > 0) {
      throw invalid(`logs[${i}] has ${commit} committed entries, but no majority of the members holds them all`);
    }
  }
}

function entryOf(text: string, index: number): Entry {
  const [, digits = '', key, value = ''] = entryForm.exec(text) ?? [];
  const term = Number(digits);
  if (key === undefined) return { index, term, kind: 'command', data: new Uint8Array(0) };
  const command = { id: -100 * index - term, key, input: { operation: 'put', value } } as const;
  const stamp = { elapsedMs: 0, wallTime: 0, versionLimit: registers.version };
  const place = { proposer: 'S1' as NodeId, session: sessionId(`given ${index} ${term}`, 0), sequence: 1, known: 0 };
  const data = encodeLogCommand({ ...stamp, ...place, payload: encodeCommand(registers, command) });
  return { index, term, kind: 'command', data };
}

/** Returns the initial disk contents for the logs. Every member is in the highest term, and has not voted in it. */
export function givenDisks(logs: readonly string[]): readonly Pick<PersistentState, 'hardState' | 'entries'>[] {
  const all = logs.map(readLog).map(({ entries, commit }) => {
    return { entries: entries.map((text, i) => entryOf(text, i + 1)), commit };
  });
  const term = Math.max(0, ...all.map(({ entries }) => entries.at(-1)?.term ?? 0));
  return all.map(({ entries, commit }) => ({ hardState: { term, vote: null, commit }, entries }));
}

/** Returns the distinct writes in the logs. Each may already have taken effect, or may do so later. */
export function givenWrites(logs: readonly string[]): readonly { readonly key: string; readonly value: string }[] {
  const places = logs.map(readLog).flatMap(({ entries }) => entries.map((text, i) => `${i} ${text}`));
  return [...new Set(places)].flatMap((place) => {
    const [, , key, value] = entryForm.exec(place.slice(place.indexOf(' ') + 1)) ?? [];
    return key === undefined || value === undefined ? [] : [{ key, value }];
  });
}
