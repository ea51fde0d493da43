/** What `Newcomers` offers to whom, and when. `test/host/newcomers-skip-log.test.ts` has the effects on a group. */
import { describe, expect, test, vi } from 'vitest';
import { bootstrapConfiguration } from '../../../src/core/configuration.ts';
import { seededRandom } from '../../../src/core/random.ts';
import type { Entry, Index, NodeId, Snapshot } from '../../../src/core/types.ts';
import { concatenate } from '../../../src/encoding/concatenate.ts';
import { memberId } from '../../../src/ids.ts';
import { defineMachine } from '../../../src/machine/define/reducer.ts';
import { splitIntoChunks } from '../../../src/machine/snapshot/snapshot-stream.ts';
import { Newcomers, type NewcomersInit } from '../../../src/member/snapshots/newcomers.ts';
import { imageOf, type ImageCallback, type StateImage } from '../../../src/member/snapshots/state-image.ts';
import { hostId } from '../../host/tabs.ts';
import { SingleLog } from '../../machine/single-log.ts';

const idOf = (host: number, tab = 'A'): NodeId => memberId(hostId(host), tab.repeat(11));
const own = idOf(0);
const voter = idOf(1);
const ann = idOf(2);
const ben = idOf(3);
const server = idOf(4);
const returning = idOf(5);

const configuration = bootstrapConfiguration([own, voter]);
const timeoutTicks = 10;
const maxBytes = 1000;
const random = seededRandom(1);

const first = defineMachine({ name: 'count', initial: 0, apply: (n: number) => ({ state: n + 1, result: n }) });
const second = defineMachine({
  name: 'count',
  version: 2,
  initial: 0,
  apply: (n: number) => ({ state: n + 1, result: n }),
  previous: first,
  migrate: (n) => n,
});

const withoutPrevious = defineMachine({
  name: 'count',
  version: 2,
  initial: 0,
  apply: (n: number) => ({ state: n + 1, result: n }),
});

const bytesOf = (replica: { snapshot(): Iterable<Uint8Array> }): Uint8Array =>
  concatenate([...splitIntoChunks(replica.snapshot(), 1024)]);

function stateOf(machine: typeof first): Uint8Array {
  const log = new SingleLog(machine);
  log.run(null);
  return bytesOf(log.replica);
}

const state = stateOf(first);
const imageAt = (index: Index, data = state): StateImage => imageOf({ index, term: 1, configuration }, data, random);

/** A leader whose log has two commands. The test decides when its source and its disk answer. */
class Sender {
  readonly log: Entry['kind'][] = ['command', 'command'];
  readonly raft = {
    role: 'leader',
    ticks: 0,
    commit: 2,
    lastIndex: 2,
    startIndex: 0,
    snapshot: null as Snapshot | null,
    configuration,
    entryAt: (index: Index) =>
      index > this.raft.startIndex ? { kind: this.log[index - 1], data: new Uint8Array() } : undefined,
    snapshotPoint: () => (this.hasPoint ? { index: this.raft.commit, term: 1, configuration } : null),
    resumeNewcomer: vi.fn<(peer: NodeId) => void>(),
  };
  readonly source = {
    isBusy: false,
    obtain: vi.fn<(index: Index, maxBytes: number, done: ImageCallback) => void>(),
    advance: vi.fn<() => void>(),
  };
  readonly load = vi.fn<(snapshot: Snapshot, done: ImageCallback) => void>();
  readonly wake = vi.fn<() => void>();
  readonly newcomers: Newcomers;
  hasPoint = true;
  isStoredSound = true;
  link = {};
  peerVersion: number | undefined = 1;

  constructor({ isLogOnly = false, hasSource = true } = {}) {
    this.newcomers = new Newcomers({
      id: own,
      raft: this.raft,
      peers: {
        isAlwaysOn: (id: NodeId) => id === server || (id === own && isLogOnly),
        isReturning: (id: NodeId) => id === returning,
        linkTo: () => this.link,
        machineVersionOf: () => this.peerVersion,
      },
      source: hasSource ? this.source : null,
      local: { load: this.load },
      random,
      isStoredSound: () => this.isStoredSound,
      maxBytes,
      timeoutTicks,
      wake: this.wake,
    } as unknown as NewcomersInit);
  }

  /** The indexes for which the source has been asked. */
  get asked(): readonly Index[] {
    return this.source.obtain.mock.calls.map(([index]) => index);
  }

  get resumed(): readonly NodeId[] {
    return this.raft.resumeNewcomer.mock.calls.flat();
  }

  commit(kind: Entry['kind']): void {
    this.raft.lastIndex = this.log.push(kind);
    this.raft.commit = this.raft.lastIndex;
  }

  /** Lets the core ask what to send to these peers. */
  arrive(...peers: readonly NodeId[]): this {
    for (const peer of peers) this.newcomers.isPreparing(peer);
    return this.pass(0);
  }

  /** Answers the last request to the source. */
  answer(image: StateImage | null = imageAt(this.raft.commit)): this {
    const [, , done] = this.source.obtain.mock.lastCall ?? expect.fail('the source has not been asked');
    done(image);
    return this.pass(0);
  }

  pass(ticks: number): this {
    this.raft.ticks += ticks;
    this.newcomers.advance();
    return this;
  }

  take(peer = ann): Snapshot | null {
    return this.newcomers.take(peer);
  }

  read(snapshot: Snapshot | null, to = ann): Uint8Array | null {
    return this.newcomers.read({ to, snapshot: snapshot ?? expect.fail('no offer'), offset: 1, length: 4 });
  }
}

describe('K16 the log goes to', () => {
  test.each([
    ['a server', server],
    ['another tab of this host', idOf(0, 'B')],
    ['a voter', voter],
    ['a member that returns after a recovery', returning],
  ])('%s', (_, peer) => {
    const sender = new Sender().arrive(ann).answer();
    expect([sender.newcomers.isPreparing(peer), sender.pass(0).take(peer)]).toEqual([false, null]);
  });

  test('a newcomer if it has no command', () => {
    const sender = new Sender();
    sender.log.fill('configuration');
    expect(sender.newcomers.isPreparing(ann)).toBe(false);
  });

  test('a newcomer that has waited too long, even if the snapshot arrives after all', () => {
    const sender = new Sender().arrive(ann).pass(timeoutTicks);
    expect(sender.resumed).toEqual([]);
    expect(sender.pass(1).resumed).toEqual([ann]);
    expect(sender.answer().take()).toBeNull();
    expect(sender.arrive(ben).asked).toEqual([2, 2]);
  });

  test('a newcomer after three transfers over one link, and a new link starts over', () => {
    const sender = new Sender().arrive(ann).answer();
    const attempts = (): unknown => [1, 2, 3, 4].map(() => sender.take()?.index);
    expect(attempts()).toEqual([2, 2, 2, undefined]);
    sender.link = {};
    expect(attempts()).toEqual([2, 2, 2, undefined]);
  });

  test('a newcomer whose code cannot restore the state of a newer sender', () => {
    const sender = new Sender().arrive(ann).answer(imageAt(2, stateOf(withoutPrevious)));
    expect(sender.take()).toBeNull();
    sender.peerVersion = 2;
    expect(sender.take()?.index).toBe(2);
    sender.peerVersion = undefined;
    expect(sender.take()?.index).toBe(2);
  });
});

describe('K16 the snapshot', () => {
  test('is requested once, and the core resumes once when it is ready', () => {
    const sender = new Sender();
    const { newcomers, wake } = sender;
    expect([newcomers.isPreparing(ann), newcomers.isPreparing(ann)]).toEqual([true, true]);
    expect(wake).toHaveBeenCalledOnce();
    sender.pass(1).pass(1);
    expect([sender.asked, sender.resumed, sender.take(), newcomers.isBusy]).toEqual([[2], [], null, true]);
    expect(wake).toHaveBeenCalledTimes(2);
    sender.answer().pass(1);
    expect([sender.resumed, newcomers.isPreparing(ann), newcomers.isBusy]).toEqual([[ann], false, false]);
    expect(wake).toHaveBeenCalledTimes(3);
    expect(sender.read(sender.take())).toEqual(state.slice(1, 5));
  });

  test.each([
    ['leader', 2],
    ['follower', 1],
  ])('of a %s includes the last command that may be committed', (role, needs) => {
    const sender = new Sender();
    sender.commit('configuration');
    Object.assign(sender.raft, { role, commit: 1 });
    expect(sender.arrive(ann).asked).toEqual([needs]);
  });

  test('waits while the source serves somebody else, and then includes what every newcomer needs', () => {
    const sender = new Sender();
    sender.source.isBusy = true;
    sender.arrive(ann).commit('command');
    expect(sender.arrive(ben).asked).toEqual([]);
    sender.source.advance.mockImplementation(() => (sender.source.isBusy = false));
    expect(sender.pass(0).asked).toEqual([3]);
  });

  test('is ready within one step if the source has the state', () => {
    const sender = new Sender();
    sender.source.advance.mockImplementation(() => sender.source.obtain.mock.lastCall?.[2](imageAt(2)));
    expect(sender.arrive(ann).resumed).toEqual([ann]);
  });

  test('is requested at the request to join only by a log-only member, and resumes nobody who is not waiting', () => {
    const page = new Sender();
    const logOnly = new Sender({ isLogOnly: true });
    for (const { newcomers } of [page, logOnly]) newcomers.announce(ann);
    expect([page.pass(0).asked, logOnly.pass(0).asked]).toEqual([[], [2]]);
    expect([logOnly.answer().resumed, logOnly.take()?.index]).toEqual([[], 2]);
  });

  test('is shared with a later newcomer only until the next command', () => {
    const sender = new Sender().arrive(ann).answer();
    expect(sender.arrive(ben).take(ben)).toBe(sender.take(ann));
    sender.commit('command');
    expect(sender.arrive(idOf(6)).asked).toEqual([2, 3]);
  });

  test('moves forward over an admission, with a new id, but not once its transfer has begun', () => {
    const sender = new Sender().arrive(ann, ben).answer();
    const begun = sender.take(ann);
    sender.commit('configuration');
    const moved = sender.take(ben);
    expect([begun?.index, moved?.index, sender.take(ann)]).toEqual([2, 3, begun]);
    expect(moved?.id).not.toBe(begun?.id);
    expect(sender.read(moved, ben)).toEqual(sender.read(begun));
  });

  test('does not move over a command, or without a position to move to', () => {
    const sender = new Sender().arrive(ann, ben).answer();
    sender.commit('command');
    expect(sender.take(ann)?.index).toBe(2);
    sender.hasPoint = false;
    expect(sender.take(ben)?.index).toBe(2);
  });

  test('K1 is not offered once the entries after it are compacted', () => {
    const sender = new Sender().arrive(ann).answer();
    sender.commit('command');
    sender.raft.startIndex = 2;
    expect(sender.take()?.index).toBe(2);
    sender.raft.startIndex = 3;
    expect(sender.take()).toBeNull();
  });

  test('is retained while it is used, and then forgotten', () => {
    const sender = new Sender().arrive(ann).pass(timeoutTicks).answer();
    const offered = sender.pass(timeoutTicks).take();
    sender.pass(timeoutTicks).read(offered);
    expect(sender.pass(timeoutTicks).newcomers.isPreparing(ann)).toBe(false);
    expect(sender.pass(1).read(offered)).toEqual(state.slice(1, 5));
    expect(sender.newcomers.isPreparing(ann)).toBe(true);
  });

  test("goes to a newcomer whose code is older than the group's, which would halt in the log too", () => {
    const log = new SingleLog(second);
    log.run(null);
    log.upgrade(2);
    const sender = new Sender().arrive(ann).answer(imageAt(2, bytesOf(log.replica)));
    expect(sender.take()?.index).toBe(2);
  });
});

describe('K16 the stored snapshot', () => {
  function storing(index: Index, options?: ConstructorParameters<typeof Sender>[0]): Sender {
    const sender = new Sender(options);
    sender.raft.snapshot = imageAt(index).snapshot;
    sender.load.mockImplementation((snapshot, done) => done({ snapshot, data: state }));
    return sender;
  }

  test.each([
    ['none', null],
    ['a malformed one', imageAt(2, Uint8Array.of(1, 2, 3))],
  ])('replaces a fresh one if the source has %s', (_, image) => {
    const sender = storing(1).arrive(ann).answer(image);
    expect(sender.take()?.index).toBe(1);
  });

  test('is used at once by a member without a source', () => {
    expect(storing(1, { hasSource: false }).arrive(ann).take()?.index).toBe(1);
  });

  test('spares a download if it has the last command, whereas a page serializes its state', () => {
    const asked = (index: Index, isLogOnly: boolean): unknown => storing(index, { isLogOnly }).arrive(ann).asked;
    expect([asked(2, true), asked(1, true), asked(2, false)]).toEqual([[], [2], [2]]);
  });

  test.each<[string, (sender: Sender) => unknown]>([
    ['there is none', ({ raft }) => (raft.snapshot = null)],
    ['it is not meant for newcomers', ({ raft }) => (raft.snapshot = { ...imageAt(1).snapshot, id: '0' })],
    ['it is unsound', (sender) => (sender.isStoredSound = false)],
    ['it cannot be read', ({ load }) => load.mockImplementation((_, done) => done(null))],
    ['it is malformed', ({ load }) => load.mockImplementation((_, done) => done(imageAt(1, Uint8Array.of(1))))],
  ])('gives way to the log if %s', (_, change) => {
    const sender = storing(1, { hasSource: false });
    change(sender);
    expect([sender.arrive(ann).resumed, sender.take()]).toEqual([[ann], null]);
  });

  test.each([maxBytes, maxBytes + 1])('is sent from the store only if it is too large for memory (%i)', (bytes) => {
    const sender = storing(1, { hasSource: false });
    sender.raft.snapshot = { ...imageAt(2).snapshot, bytes };
    sender.commit('configuration');
    const offered = sender.arrive(ann).take();
    const isStored = bytes > maxBytes;
    expect([offered === sender.raft.snapshot, sender.read(offered) === null]).toEqual([isStored, isStored]);
  });
});
