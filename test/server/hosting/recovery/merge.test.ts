/** The transfer, comparison and merge of logs. */
import { expect, test } from 'vitest';
import { emptyState } from '../../../../src/core/initial-state.ts';
import type { Entry, NodeId } from '../../../../src/core/types.ts';
import { crc32c } from '../../../../src/encoding/crc32c.ts';
import { LogDownload } from '../../../../src/server/hosting/recovery/log-download.ts';
import { decodeOutline, encodeEntries, encodeOutline, outlineOf } from '../../../../src/features/recovery/log-parts.ts';
import type { Backup } from '../../../../src/features/recovery/new-generation.ts';
import { makeIdentity } from '../../../../src/identity/host-keys.ts';
import type { GroupId } from '../../../../src/ids.ts';
import { missingIds } from '../../../../src/machine/log/command-ids.ts';
import {
  encodeCommand,
  encodeLogCommand,
  encodePayload,
  encodeUpgrade,
  type SessionId,
  sessionId,
} from '../../../../src/machine/log/log-command.ts';
import { markSession } from '../../../../src/machine/releases/fingerprint.ts';
import { splitIntoChunks } from '../../../../src/machine/snapshot/snapshot-stream.ts';
import { findBranches, isDecodable } from '../../../../src/server/hosting/recovery/branches.ts';
import { encodeMerge, planMerge } from '../../../../src/server/hosting/recovery/merge-logs.ts';
import { findReruns } from '../../../../src/server/hosting/recovery/rerun-commands.ts';
import { noSnapshot } from '../../../../src/storage/new-member.ts';
import { RaftError } from '../../../../src/errors.ts';
import { Browsers } from '../../../features/access-control/browsers.ts';
import { copyLogOf } from '../../../../src/features/recovery/running-log.ts';
import { replay } from '../../../../src/server/hosting/recovery/store-replay.ts';
import { duePayload, dueSession, haltingPayload, switchSession } from '../../../../src/machine/log/disguises.ts';
import { ReplicatedMachine } from '../../../../src/machine/replicated-machine.ts';
import { callEntry, commandEntry } from '../../../machine/log.ts';
import { fork, type ListMachine } from '../../../machine/releases/lists.ts';
import { timers } from '../../../machine/timers.ts';
import { decodeEntry } from '../../../../src/machine/log/entries.ts';

const identity = await makeIdentity();
const member = 'member' as NodeId;
const nothing = new Uint8Array(0);

/** Parses entries such as `3a2`: term 3, session a, sequence 2. `3` is a no-op, and session u upgrades to version 2. */
function logOf(text: string): Backup {
  let version = 1;
  const entries = text.split(' ').map((word, i): Entry => {
    const position = { index: i + 1, term: Number(word[0]) };
    if (word.length === 1) return { ...position, kind: 'empty', data: nothing };
    const session = word[1] as SessionId;
    if (session === 'u') version = 2;
    const payload = encodePayload(
      session === 'u' ? { kind: 'upgrade', version } : { kind: 'command', version, body: nothing },
    );
    const head = { elapsedMs: 0, wallTime: 0, versionLimit: version, proposer: member, known: 0 };
    return {
      ...position,
      kind: 'command',
      data: encodeLogCommand({ ...head, session, sequence: Number(word[2]), payload }),
    };
  });
  return { generation: [], read: noSnapshot, state: { ...emptyState([]), entries } };
}

test.each([
  ['an uncommitted tail over a later no-op', '1a1 5', ['1a1 1a2'], '1a1 1a2', '', 0],
  ["the original history, and appends the server's", '1a1 5 5b1', ['1a1 1a2'], '1a1 1a2', 'b1', 0],
  ['a resent command once', '1a1 5a2 5b1', ['1a1 1a2 1a3'], '1a1 1a2 1a3', 'b1', 0],
  ['the longest log of each branch', '1a1 5', ['1a1 1a2', '1a1 1a2 1a3', '1a1 5 5b1'], '1a1 1a2 1a3', 'b1', 0],
  ['the commands of an older version first', '1a1 5b1', ['1a1 1u1 1a2'], '1a1 5b1', 'u1 a2', 0],
  ['no command under another version', '1a1 5b1 5u1', ['1a1 1a2 1u1'], '1a1 1a2 1u1', '', 1],
])('I11 a merge after a rollback keeps %s', async (_, server, pages, base, appended, lost) => {
  const own = { identity, group: 'group' as GroupId, log: logOf(server), isRolledBack: true, checkpoint: null };
  const writer = { device: identity.host, access: 'writer', authorization: undefined, isVerifiable: true } as const;
  const { all } = await findBranches(
    own,
    pages.map((page) => ({ ...writer, log: logOf(page) })),
  );
  const merge = planMerge(all);
  expect(merge.base.log.state).toEqual(logOf(base).state);
  expect(merge.appended.map(({ head }) => `${head.session}${head.sequence}`).join(' ')).toBe(appended);
  expect(merge.lost).toBe(lost);
});

test.each([
  ['nothing without a fork', '1a1 5', '1a1 1a2', true, ''],
  ['the appended commands as ranges', '1a1 5b1 5c1 5b2', '1a1 1a2', true, 'b#1-2 c#1'],
  ['no upgrade', '1a1 5b1', '1a1 1u1 1a2', true, 'a#2'],
  ['a command that has run in both histories', '1a1 5b1 5a2', '1a1 1a2 1a3', true, 'b#1 a#2'],
  ['such a command although nothing is appended', '1a1 5a2', '1a1 1b1 1a2', true, 'a#2'],
  ['no command that was resent after a failover', '1a1 5 5a2', '1a1 1a2', false, ''],
])('I13 a recovery reports %s', async (_, server, page, isRolledBack, ids) => {
  const own = { identity, group: 'group' as GroupId, log: logOf(server), isRolledBack, checkpoint: null };
  const writer = { device: identity.host, access: 'writer', authorization: undefined, isVerifiable: true } as const;
  const { all } = await findBranches(own, [{ ...writer, log: logOf(page) }]);
  const reruns = findReruns(planMerge(all), all, isRolledBack);
  expect(reruns.map(({ id }) => id).join(' ')).toBe(ids);
});

/** Returns a log in which a page of `branch` has upgraded the group, and has written `items`. */
function upgradedTo(branch: ListMachine, term: number, items: readonly string[]): Backup {
  const session = markSession(sessionId(`term${term}`, 0), branch.fingerprint);
  const payloads = [encodeUpgrade(branch), ...items.map((item) => encodeCommand(branch, item))];
  const later = payloads.map((payload, i) => ({
    ...callEntry(payload, { index: i + 2, sequence: i + 1, session }),
    term,
  }));
  const entries = [commandEntry(releases.root, 'x', { index: 1 }), ...later];
  return { generation: [], read: noSnapshot, state: { ...emptyState([]), entries } };
}

/** Replaces all entries of a log with a snapshot that `code` has taken. */
function compacted({ state, generation }: Backup, code: ListMachine): Backup {
  const machine = new ReplicatedMachine(code);
  for (const entry of state.entries) machine.apply(entry);
  const bytes = Buffer.concat([...splitIntoChunks(machine.snapshot(), 1024)]);
  const { index, term } = state.entries.at(-1) ?? expect.fail();
  const start = { ...state.start, index, term };
  const snapshot = { ...start, id: 'one', bytes: bytes.length, checksum: crc32c(bytes) };
  const read: Backup['read'] = (offset, length) => Promise.resolve(bytes.subarray(offset, offset + length));
  return { generation, read, state: { ...state, start, snapshot, entries: [] } };
}

const releases = fork();
const { a, b } = releases;

test("I11 a newcomer's longer log does not supersede the earlier entries of another browser", async () => {
  const whole = upgradedTo(a, 2, ['y', 'z']);
  const earlier = upgradedTo(a, 2, ['y']);
  const { state, ...arrival } = compacted(earlier, a);
  const newcomer = { ...arrival, state: { ...state, entries: whole.state.entries.slice(-1) } };
  const own = { identity, group: 'group' as GroupId, log: logOf('9'), isRolledBack: true, checkpoint: null };
  const writer = { device: identity.host, access: 'writer', authorization: undefined, isVerifiable: true } as const;
  const { all } = await findBranches(own, [
    { ...writer, log: newcomer },
    { ...writer, log: earlier },
  ]);
  expect(all[0].log.state).toEqual(whole.state);
});

test.each([
  ['appends the commands of the same release', upgradedTo(b, 2, ['y']), 0, ['b:y', 'b:z']],
  ['prefers the history whose release has commands', upgradedTo(a, 2, []), 0, ['b:z']],
  ['counts the commands of another release as lost', upgradedTo(a, 2, ['y']), 1, ['a:y']],
  ['reads the release from a snapshot', compacted(upgradedTo(a, 2, ['y']), a), 1, ['a:y']],
])('C26 a merge of two upgrades to one number %s', async (_, server, lost, items) => {
  const branch = (log: Backup) => replay(identity, 'group' as GroupId, log, 0);
  const merge = planMerge([await branch(server), await branch(upgradedTo(b, 3, ['z']))]);
  expect(merge.lost).toBe(lost);
  const kept = merge.base.log.state.snapshot ? upgradedTo(a, 2, ['y']) : merge.base.log;
  const machine = new ReplicatedMachine(releases.merged);
  for (const entry of kept.state.entries) machine.apply(entry);
  for (const [i, data] of encodeMerge(merge, member, 0).entries())
    if (data !== null) machine.apply({ index: 10 + i, term: 4, kind: 'command', data });
  expect(machine.state.filter((item) => /:[yz]/.test(item))).toEqual(items);
});

test('I4 lists compacted and uncommitted commands by id, and no upgrades', () => {
  const history = { sessions: [['a', 3]] as const, entries: logOf('1a4 1u1 1b1').state.entries };
  expect(missingIds(history, (session) => (session === 'a' ? 1 : 0))).toEqual(['a#2-4', 'b#1']);
});

function download({ state }: Backup, known: Backup, snapshot: Uint8Array = nothing) {
  const transfer = new LogDownload(decodeOutline(encodeOutline(outlineOf(state))), [known]);
  const requests: string[] = [];
  for (let { next } = transfer; next !== null; { next } = transfer) {
    requests.push(`${next.part} ${next.at}`);
    const data = next.part === 'entries' ? encodeEntries(state, next.at) : snapshot.subarray(next.at, next.at + 2);
    transfer.add({ kind: 'LogPart', from: member, to: member, ...next, data });
  }
  return { requests, log: transfer.finish() };
}

test('I10 downloads only the entries after a fork', () => {
  const page = logOf('1a1 1a2 1a3 2');
  const { requests, log } = download(page, logOf('1a1 1a2 5'));
  expect(requests).toEqual(['entries 3']);
  expect(log.state.entries).toEqual(page.state.entries);
});

test('I10 downloads and verifies the snapshot of a log that was compacted after the fork', async () => {
  const { state, ...rest } = logOf('1a1 1a2 1a3');
  const bytes = Uint8Array.of(1, 2, 3);
  const start = { ...state.start, index: 2, term: 1 };
  const snapshot = { ...start, id: 'one', bytes: bytes.length, checksum: crc32c(bytes) };
  const hardState = { term: 1, vote: null, commit: 2 };
  const page = { ...rest, state: { start, snapshot, hardState, entries: state.entries.slice(2) } };
  const { log } = download(page, logOf('1a1 5'), bytes);
  expect(log.state).toEqual(page.state);
  expect(await log.read(0, 3)).toEqual(bytes);
  expect(() => download(page, logOf('1a1 5'), Uint8Array.of(1, 2, 4))).toThrow('damaged');
});

test('I10 tells an undecodable snapshot from a failure of the store', async () => {
  const own = { identity, group: 'group' as GroupId, log: logOf('1a1'), isRolledBack: false, checkpoint: null };
  const writer = { device: identity.host, access: 'writer', authorization: undefined, isVerifiable: false } as const;
  const state = { ...own.log.state, snapshot: { ...own.log.state.start, id: 'one', bytes: 3, checksum: 0 } };
  const withSnapshot = (read: Backup['read']) => isDecodable(own, { ...writer, log: { state, read } });
  expect(await isDecodable(own, { ...writer, log: logOf('1a1 1a2') })).toBe(true);
  expect(await withSnapshot(() => Promise.resolve(Uint8Array.of(1, 2, 3)))).toBe(false);
  await expect(withSnapshot(() => Promise.reject(new RaftError('STORAGE_FAILED', 'down')))).rejects.toThrow('down');
  await expect(withSnapshot(() => Promise.reject(new RaftError('STORAGE_CORRUPT', 'gone')))).rejects.toThrow('gone');
});

test.each([
  { change: 'removed', isCommitted: false, appended: 0 },
  { change: 'demoted', isCommitted: false, appended: 0 },
  { change: 'unchanged', isCommitted: false, appended: 1 },
  { change: 'removed', isCommitted: true, appended: 1 },
])('I11 merges $appended commands of a $change user from a tail (committed: $isCommitted)', async (given) => {
  const browsers = new Browsers();
  const [owner = expect.fail(), editor = expect.fail()] = await browsers.users(2);
  const storedLog = async (): Promise<Backup> => ({
    ...(await browsers.outcome(copyLogOf(browsers.memberOf(0)))),
    generation: [],
  });
  await browsers.outcome(editor.propose('overwritten'));
  const { state, ...rest } = await storedLog();
  const index =
    state.entries.findLast((entry) => decodeEntry(entry)?.content.kind === 'command')?.index ?? expect.fail();
  const hardState = { ...state.hardState, commit: given.isCommitted ? index : index - 1 };
  const tail = { ...rest, state: { ...state, hardState } };
  if (given.change === 'removed') await browsers.outcome(owner.users.remove(browsers.user(1)));
  if (given.change === 'demoted') await browsers.outcome(owner.users.setRole(browsers.user(1), 'reader'));
  await browsers.outcome(owner.propose('later'));
  // The same history, but a later leader has put its no-op in the place of the editor's command.
  const whole = await storedLog();
  const entries = whole.state.entries
    .map((entry) => (entry.index < index ? entry : { ...entry, term: entry.term + 1 }))
    .map((entry): Entry => (entry.index === index ? { ...entry, kind: 'empty', data: nothing } : entry));
  const log = { ...whole, state: { ...whole.state, entries } };
  const own = { identity, group: owner.id, log, isRolledBack: false, checkpoint: null };
  const writer = { device: browsers.host(0), access: 'writer', authorization: undefined, isVerifiable: true } as const;
  const merge = planMerge((await findBranches(own, [{ ...writer, log: tail }])).all);
  expect(merge.base.log).toBe(log);
  expect(merge.appended).toHaveLength(given.appended);
});

async function mergeTimers(base: readonly Entry[], branch: readonly Entry[]) {
  const replayed = (...entries: Entry[]) =>
    replay(identity, 'group' as GroupId, { generation: [], read: noSnapshot, state: { ...emptyState([]), entries } });
  const merge = planMerge([await replayed(...base), await replayed(...branch)]);
  const machine = new ReplicatedMachine(timers);
  for (const entry of base) machine.apply(entry);
  for (const [i, data] of encodeMerge(merge, member, 0).entries()) {
    if (data !== null) machine.apply({ index: base.length + 1 + i, term: 2, kind: 'command', data });
  }
  return { merge, log: machine.state.log };
}

test("I11 a merge repeats a branch's due command before the commands that followed it", async () => {
  const start = commandEntry(timers, { id: 'x', inMs: 5000 }, { index: 1 });
  const base = [start, commandEntry(timers, { id: 'base' }, { index: 2 })];
  const { merge, log } = await mergeTimers(base, [
    start,
    callEntry(haltingPayload, { index: 2, sequence: 1, session: switchSession('b', 1, 0) }),
    callEntry(duePayload, { index: 3, sequence: 1, session: dueSession, elapsedMs: 4000 }),
    commandEntry(timers, { id: 'branch' }, { index: 4, sequence: 1, session: 'b' as SessionId }),
  ]);
  expect([merge.version, merge.lost, log]).toEqual([1, 0, ['base', 'x rang', 'branch']]);
});

test('I11 a merge does not shorten a deadline that a branch has set', async () => {
  const start = commandEntry(timers, { id: 'start' }, { index: 1 });
  const session = 'b' as SessionId;
  const base = [start, commandEntry(timers, { id: 'base' }, { index: 2 })];
  const { log } = await mergeTimers(base, [
    start,
    callEntry(haltingPayload, { index: 2, sequence: 1, session: switchSession('b', 1, 0) }),
    commandEntry(timers, { id: 'x', inMs: 5000 }, { index: 3, sequence: 1, session, elapsedMs: 60_000 }),
    callEntry(duePayload, { index: 4, sequence: 1, session: dueSession }),
    commandEntry(timers, { id: 'in time' }, { index: 5, sequence: 2, session }),
  ]);
  expect(log).toEqual(['start', 'base', 'in time']);
});
