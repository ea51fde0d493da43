/**
 * The test hook, injected into each page before the page's own scripts. It captures the groups that the page opens,
 * adds a `FaultyLink` layer to each link, and records trace events. It is bundled into one script.
 */
import type { TestingHook } from '../../../src/browser/testing-hook.ts';
import { type Random, seededRandom } from '../../../src/core/random.ts';
import type { RaftError } from '../../../src/errors.ts';
import type { Group } from '../../../src/group/group.ts';
import type { HostId } from '../../../src/ids.ts';
import { FaultyLink, type LinkFaults, noFaults } from '../../testing/faulty-link.ts';
import { logExcerptOf } from '../../testing/machine-chaos/log-excerpt.ts';
import {
  type Answer,
  announceName,
  type GroupCalls,
  type PageAgent,
  type PageFaults,
  type ReportedGroup,
  reportName,
  traceName,
} from './protocol.ts';
import { Recorder } from './recorder.ts';
import { packTables, unpackTables } from './table-transfer.ts';

type AnyGroup = Group<unknown, unknown, unknown>;

const RealDate = Date;
let faults: PageFaults = { links: {}, clockMs: 0, seed: 0 };
let random: Random = seededRandom(0);
/** The groups that this document has opened, oldest first. A group that was reopened is listed again. */
const opened: { readonly group: AnyGroup; report: ReportedGroup }[] = [];
const layers: { readonly peer: HostId; readonly isServer: boolean; readonly layer: FaultyLink }[] = [];
const recorder = new Recorder(RealDate.now, (part) => notify(traceName, part));
let isFrozen = false;

/** Replaces `Date` so that the wall clock includes the offset set by `jumpClock`. */
globalThis.Date = new Proxy(RealDate, {
  construct: (target, given: readonly unknown[], newTarget) =>
    Reflect.construct(target, given.length === 0 ? [now()] : given, newTarget) as object,
  apply: () => new RealDate(now()).toString(),
  get: (target, name, receiver): unknown => (name === 'now' ? now : Reflect.get(target, name, receiver)),
});

function faultsTo(peer: HostId, isServer: boolean): LinkFaults {
  if (isServer && faults.server !== undefined) return faults.server;
  const cut = faults.isIsolated === true;
  return faults.links[peer] ?? { ...noFaults, isSendingCut: cut, isReceivingCut: cut };
}

function now(): number {
  return RealDate.now() + faults.clockMs;
}

/** Calls a binding of the fixture, which may have disconnected. */
function notify(name: string, message: unknown): void {
  const binding = (globalThis as unknown as Record<string, (given: unknown) => Promise<void>>)[name];
  binding?.(message).catch(() => undefined);
}

function reportGroups(): void {
  notify(
    reportName,
    opened.map((entry) => entry.report),
  );
}

const calls: {
  readonly [Name in keyof GroupCalls]: (of: AnyGroup, ...given: Parameters<GroupCalls[Name]>) => unknown;
} = {
  propose: (of, command, options) => of.propose(command, options),
  read: async (of, options) => (await of.read(undefined, options)).value,
  view: (of) => ({ applied: of.status().member.applied, state: of.state }),
  status: (of) => plain(of.status()),
  metrics: (of) => of.metrics(),
  logExcerpt: logExcerptOf,
  change: (of, name, id, options) => of.members[name](id, options),
  run: (of, act, given) => act(of, given),
};

/** Recognizes a `RaftError` by name. `instanceof` would fail, because the page bundles its own copy of the class. */
function isRaftError(value: unknown): value is RaftError {
  return value instanceof Error && value.name === 'RaftError';
}

/** Converts a value to plain JSON, reducing each `RaftError` to its code, message and outcome. */
function plain<Value>(value: Value): Value {
  return JSON.parse(
    JSON.stringify(value, (_key, part: unknown) =>
      isRaftError(part) ? { code: part.code, message: part.message, outcome: part.outcome } : part,
    ),
  ) as Value;
}

const agent: PageAgent & TestingHook = {
  async hostOpened(id) {
    const announce = (globalThis as unknown as Record<string, (host: HostId) => Promise<PageFaults>>)[announceName];
    if (announce === undefined) return;
    const given = await announce(id);
    random = seededRandom(given.seed);
    agent.setFaults(given);
  },
  addLayer(link, peer, clock) {
    // Only a link to a server is bound to this kind of key. See `message-cipher.ts`.
    const isServer = link.binding.remote.startsWith('p-256 ');
    const layer = new FaultyLink(link, { clock, random, faults: faultsTo(peer, isServer), isOnlyLayer: isServer });
    layers.push({ peer, isServer, layer });
    return layer;
  },
  groupOpened(found) {
    const group = found as unknown as AnyGroup;
    const { id, invite, memberId } = group;
    const machine = group.control.machine.name;
    const entry = { group, report: { id, invite, memberId, machine, openedAt: RealDate.now(), isClosed: false } };
    opened.push(entry);
    recorder.watch(group);
    group.on('stopped', ({ code }) => {
      entry.report = { ...entry.report, isClosed: code === 'CLOSED' || code === 'RECOVERED' };
      reportGroups();
    });
    reportGroups();
  },
  trace: (event) => recorder.add(event),
  traceFrom: (received) => recorder.partFrom(received),
  isFrozen: () => isFrozen,
  setFaults(given) {
    faults = given;
    for (const { peer, isServer, layer } of layers) layer.setFaults(faultsTo(peer, isServer));
  },
  async call(id, name, ...given) {
    type Value = ReturnType<GroupCalls[typeof name]>;
    const group = opened.findLast(({ report }) => report.id === id)?.group;
    if (group === undefined)
      return { error: { code: 'CLOSED', message: 'the page has reloaded', outcome: 'not-done' } };
    try {
      const call = calls[name] as (of: AnyGroup, ...rest: readonly unknown[]) => unknown;
      return { value: packTables(await call(group, ...unpackTables(given))) } as Answer<Value>;
    } catch (error) {
      if (!isRaftError(error)) throw error;
      return { error: { code: error.code, message: error.message, outcome: error.outcome } };
    }
  },
};

Object.defineProperty(globalThis, Symbol.for('flotilla.testing'), { value: agent });

// These events are dispatched at the document, and do not bubble.
addEventListener('freeze', () => (isFrozen = true), { capture: true });
addEventListener('resume', () => (isFrozen = false), { capture: true });

addEventListener('pagehide', () => recorder.send());

// Tells the fixture that the groups of the previous document are gone, or that those of a cached one are back.
reportGroups();
addEventListener('pageshow', ({ persisted }) => {
  if (persisted) reportGroups();
});
