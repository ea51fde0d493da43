/** A running member with a persistent machine: snapshots, errors, divergence and tabs. */
import { expect, test } from 'vitest';
import type { NodeId } from '../../../src/core/types.ts';
import { SnapshotPacer } from '../../../src/features/persistent-machine/snapshot-pacer.ts';
import { decodeInvite } from '../../../src/identity/invite.ts';
import {
  type Checkpoint,
  definePersistentMachine,
  developmentMode,
  type PersistentMachine,
} from '../../../src/index.ts';
import { CommandContext } from '../../../src/machine/machine.ts';
import { SectionReader } from '../../../src/machine/snapshot/snapshot-stream.ts';
import { openCluster } from '../../../toolkit/testing/index.ts';
import { TestBrowser } from '../../host/browser.ts';
import { signalingUrl, Tabs } from '../../host/tabs.ts';
import { bytes, DiskError, Ledger, LedgerFile, ledgerOn, ledgerOptions, text } from './ledger.ts';
import { gather, type LedgerGroup, LedgerHost, numbered, shortLog } from './members.ts';

const failAt =
  (failing: string) =>
  (method: string): void => {
    if (method === failing) throw new DiskError('the disk is full');
  };

const large = (count: number): string[] => numbered(count).map((item) => item.padEnd(70_000));

test('a rejected command leaves the member running', async () => {
  const host = new LedgerHost(new Tabs());
  const group = await host.create();
  await expect(host.add(group, 'invalid')).rejects.toMatchObject({ code: 'REJECTED' });
  expect(await host.add(group, 'a')).toBe('1');
});

test.each(['begin', 'apply', 'commit'])(
  'a storage error in %s stops the member and rejects nothing',
  async (method) => {
    const tabs = new Tabs();
    const host = new LedgerHost(tabs);
    const group = await host.create();
    await host.add(group, 'a');
    host.file.before = failAt(method);
    const outcome = await host.add(group, 'b').catch((error: unknown) => error);
    // A failed commit comes after the command has been applied, and the log holds it.
    if (method === 'commit') expect(outcome).toBe('2');
    else expect(outcome).toMatchObject({ code: 'STORAGE_FAILED', outcome: 'unknown' });
    expect(group.status().member.stopped).toMatchObject({
      code: 'STORAGE_FAILED',
      cause: expect.any(DiskError) as unknown,
    });
    expect([host.file.contents.items, host.file.connections]).toEqual([['a'], 0]);
    host.file.before = () => undefined;
    expect((await host.reopen()).state).toEqual(['a', 'b']);
  },
);

test('an asynchronous commit that rejects stops the member, and the next opening waits for `close`', async () => {
  const tabs = new Tabs();
  const host = new LedgerHost(tabs);
  let isFailing = false;
  const events: string[] = [];
  class WriteBehind extends Ledger {
    override async commit(checkpoint: Checkpoint): Promise<void> {
      if (isFailing) throw new Error('quota');
      await super.commit(checkpoint);
    }
  }
  const open = async (): Promise<PersistentMachine<readonly string[]>> => {
    events.push('open');
    const close = async (): Promise<void> => {
      await new Promise<void>((resolve) => void tabs.clock.after(100, resolve));
      events.push('closed');
    };
    return Promise.resolve(Object.assign(new WriteBehind(host.file), { close }));
  };
  host.machine = ledgerOn(host.file, { open });
  const group = await host.create();
  isFailing = true;
  await host.add(group, 'a');
  await tabs.until(() => group.status().member.stopped?.code === 'STORAGE_FAILED', 'the stop');
  isFailing = false;
  expect((await tabs.outcome(host.reopen())).state).toEqual(['a']);
  expect(events).toEqual(['open', 'closed', 'open']);
});

test('stops when another process has written to the database', async () => {
  const host = new LedgerHost(new Tabs());
  const group = await host.create();
  await host.add(group, 'a');
  const { contents } = host.file;
  await host.add(group, 'b');
  host.file.contents = contents;
  await expect(host.add(group, 'c')).rejects.toMatchObject({ code: 'STORAGE_LOST' });
  expect(host.file.contents).toBe(contents);
});

test('a new member receives a snapshot section by section, with its index, and restores again after a failure', async () => {
  const tabs = new Tabs();
  const first = new LedgerHost(tabs, 0, shortLog);
  const second = new LedgerHost(tabs, 1, shortLog);
  const group = await first.create();
  await first.add(group, ...large(12));
  const taken = first.file.calls.findLast((call) => call.startsWith('snapshot'));
  let sections = 0;
  const joined = await second.join(group.invite);
  second.file.before = (method) => {
    if (method === 'write' && ++sections === 5) throw new DiskError('full');
  };
  await tabs.until(() => joined.status().member.stopped !== null, 'the failure');
  expect(joined.status().member.stopped?.code).toBe('STORAGE_FAILED');
  expect(second.file.calls.slice(-2)).toEqual([taken?.replace('snapshot', 'restore'), 'abort']);
  second.file.before = () => undefined;
  const reopened = await second.reopen();
  await tabs.until(() => reopened.state.length === 12, 'the state');
  expect(second.file.contents.items).toEqual(large(12));
});

test('a generator captures its state when the snapshot starts, not when its first section is stored', () => {
  const instance = ledgerOn(new LedgerFile()).create(1);
  const context = new CommandContext({ index: 1, term: 1 }, 0, 0, 'a' as NodeId, 1);
  instance.apply(bytes('before'), context);
  const sections = instance.snapshot(1);
  instance.apply(bytes('after'), context);
  expect([...sections].map(text)).toEqual(['before']);
});

test('closing the group ends a snapshot that is being read', async () => {
  const tabs = new Tabs();
  const host = new LedgerHost(tabs, 0, shortLog);
  const group = await host.create();
  host.file.before = (method) => {
    if (method === 'section') tabs.clock.defer(() => group.close());
  };
  await host.add(group, ...large(12)).catch(() => undefined);
  expect([group.status().member.stopped?.code, host.file.readers, host.file.connections]).toEqual(['CLOSED', 0, 0]);
});

test('the log stays within its limit although the snapshot is larger', async () => {
  const settings = { snapshots: { entries: 10_000, bytes: 100_000 }, maxLogBytes: 300_000 };
  const host = new LedgerHost(new Tabs(), 0, { settings });
  await host.add(await host.create(), ...large(40));
  const intervals = host.file.calls
    .map((call) => call[0])
    .join('')
    .split('s');
  expect(Math.max(...intervals.map(({ length }) => length))).toBe(5);
});

test('a snapshot is stored faster than large commands arrive', () => {
  const pacer = new SnapshotPacer();
  const sections = Array.from({ length: 100 }, (_, i) => new Uint8Array(100_000).fill(i));
  const reader = new SectionReader();
  let commandBytes = 0;
  for (const chunk of pacer.split(sections, 60 * 1024)) {
    reader.add(chunk);
    pacer.applied(200_000);
    commandBytes += 200_000;
  }
  expect(Buffer.concat(reader.sections).equals(Buffer.concat(sections))).toBe(true);
  expect(commandBytes).toBeLessThan(2_000_000);
});

test('a database that was changed outside the log is replaced by the state of the group', async () => {
  const tabs = new Tabs();
  const hosts = [0, 1, 2].map((number) => new LedgerHost(tabs, number));
  const [group] = (await gather(tabs, hosts)) as [LedgerGroup];
  const [first, , third] = hosts as [LedgerHost, LedgerHost, LedgerHost];
  await first.add(group, 'a', 'b');
  await tabs.until(() => third.file.contents.items.length === 2, 'the commands');
  third.crash();
  third.file.contents = { ...third.file.contents, items: ['a', 'edited'] };
  await first.add(group, 'c');
  await third.reopen();
  await tabs.until(() => third.file.contents.items.join() === 'a,b,c', 'the repair');
  expect((await third.reopen()).state).toEqual(['a', 'b', 'c']);
  expect(third.file.calls).toEqual([]);
});

test('a member that diverged through its code does not resume from its database', async () => {
  const tabs = new Tabs();
  const hosts = [0, 1, 2].map((number) => new LedgerHost(tabs, number));
  const [first, , third] = hosts as [LedgerHost, LedgerHost, LedgerHost];
  class Buggy extends Ledger {
    override apply(command: Uint8Array): Uint8Array {
      return super.apply(text(command) === 'b' ? bytes('wrong') : command);
    }
  }
  third.machine = ledgerOn(third.file, { open: () => new Buggy(third.file) });
  const [group, , buggy] = (await gather(tabs, hosts)) as [LedgerGroup, LedgerGroup, LedgerGroup];
  await first.add(group, 'a');
  await tabs.pass(2000);
  await first.add(group, 'b');
  await tabs.until(() => buggy.status().member.halted?.code === 'DIVERGED', 'the divergence');
  for (const host of hosts.toReversed()) host.crash();
  third.machine = ledgerOn(third.file);
  expect((await third.reopen()).state).toEqual(['a', 'b']);
});

test('only the primary tab opens the database, and the next one resumes from it', async () => {
  const tabs = new Tabs();
  const browser = new TestBrowser(tabs, 0);
  const file = new LedgerFile();
  const primary = browser.open(0);
  const first = await tabs.opened(primary.create(ledgerOn(file), signalingUrl, shortLog));
  for (const item of numbered(15)) await tabs.outcome(first.propose(bytes(item)));
  const second = await tabs.outcome(browser.open(1).join(ledgerOn(file), decodeInvite(first.invite), shortLog));
  expect(text(await tabs.outcome(second.propose(bytes('from the second'))))).toBe('16');
  expect([file.connections, file.contents.items]).toEqual([1, second.state]);
  file.calls = [];
  primary.close();
  expect(text(await tabs.outcome(second.propose(bytes('after the failover'))))).toBe('17');
  await tabs.until(() => file.contents.items.length === 17, 'the commit');
  expect(file.calls.filter((call) => !call.startsWith('snapshot'))).toEqual(['apply after the failover']);
  expect(file.connections).toBe(1);
});

test('a storage error of a temporary machine halts its tab instead of rejecting the command', async () => {
  const tabs = new Tabs();
  const browser = new TestBrowser(tabs, 0);
  const file = new LedgerFile();
  const first = await tabs.opened(browser.open(0).create(ledgerOn(file), signalingUrl));
  const create = (): Ledger => Object.assign(new Ledger(), { apply: () => failAt('apply')('apply') });
  const second = await tabs.outcome(browser.open(1).join(ledgerOn(file, { create }), decodeInvite(first.invite)));
  await expect(tabs.outcome(second.propose(bytes('a')))).rejects.toMatchObject({ code: 'STORAGE_FAILED' });
  expect(file.contents.items).toEqual(['a']);
});

test('runs in a cluster of flotilla/testing', async () => {
  const files = new Map<string, LedgerFile>();
  const machine = definePersistentMachine(
    ledgerOptions(({ host }) => {
      const file = files.get(host) ?? new LedgerFile();
      files.set(host, file);
      return file;
    }),
  );
  const cluster = await openCluster({ machine });
  const [a, b] = cluster.members;
  if (a === undefined || b === undefined) throw new Error('no members');
  await a.propose(bytes('a'));
  await cluster.untilConverged();
  await b.crash();
  await b.reopen();
  await b.propose(bytes('b'));
  await cluster.untilConverged();
  for (const { calls } of files.values())
    expect(calls.filter((call) => call.startsWith('apply'))).toEqual(['apply a', 'apply b']);
  expect(files.size).toBe(3);
  await cluster.close();
});

test('reports mistakes in the machine', async () => {
  const host = new LedgerHost(new Tabs());
  const options = ledgerOptions(() => host.file);
  for (const name of ['open', 'create', 'isStorageError'])
    expect(() => definePersistentMachine({ ...options, [name]: undefined })).toThrow(`${name} must be a function`);
  expect(() => developmentMode(host.machine)).toThrow('persistent machine');
  const opening = (changes: object): Promise<LedgerGroup> => {
    host.file.contents = { items: [], checkpoint: null };
    host.machine = ledgerOn(host.file, { open: () => Object.assign(new Ledger(host.file), changes) });
    return host.create();
  };
  await expect(opening({ commit: undefined })).rejects.toThrow('`commit` of the result of `open` must be a function');
  await expect(opening({ begin: () => Promise.resolve() })).rejects.toThrow(/`begin` .* must be synchronous/);
  await expect(host.add(await opening({ apply: () => Promise.resolve() }), 'a')).rejects.toThrow('must be synchronous');
  await expect(host.add(await opening({ apply: () => 'text' }), 'a')).rejects.toThrow('must return a Uint8Array');
  await expect(opening({ checkpoint: () => null })).rejects.toThrow('differs from the last one');
  host.machine = ledgerOn(host.file, { open: () => Promise.reject(new Error('locked')) });
  await expect(host.create()).rejects.toMatchObject({
    code: 'STORAGE_FAILED',
    message: expect.stringMatching(/locked/) as string,
  });
});
