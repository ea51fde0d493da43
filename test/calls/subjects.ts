/** Objects that an application has for an open group, with valid arguments for each of their calls. */
import { setMaxListeners } from 'node:events';
import type { Host } from '../../src/host/host.ts';
import { definePresence } from '../../src/group/presence.ts';
import type { Sayings } from '../features/access-control/browsers.ts';
import { signalingUrl, list, type List } from '../host/tabs.ts';
import { asyncDispose, type Call } from './hostile.ts';

export interface Subject {
  readonly name: string;
  readonly object: object;
  readonly calls: Readonly<Record<string, Call>>;
  /** The methods that close the object. */
  readonly ends?: readonly string[];
  /** Calls for the host only. The package's types do not declare them. */
  readonly internal?: readonly string[];
}

const { signal } = new AbortController();
// All pending calls share the signal.
setMaxListeners(0, signal);
const later = { timeoutMs: 1000, signal };
const listener = (): void => undefined;

export function ofGroup(group: List): Subject[] {
  const store: Subject['calls'] = { getSnapshot: { right: [] }, subscribe: { right: [listener] } };
  const change: Call = { right: [group.memberId, { ...later, ifVersion: 1 }], isAsync: true };
  return [
    {
      name: 'Group',
      object: group,
      calls: {
        ...store,
        barrier: { right: [{ ...later, includePending: true }], isAsync: true },
        commands: { right: [{ from: 1, signal }] },
        describe: { right: [] },
        diagnose: { right: [{ signal }], isAsync: true },
        dismissSplit: { right: [] },
        cancelYield: { right: [], isAsync: true },
        yieldSide: { right: [], isAsync: true },
        acceptReplay: { right: [], isAsync: true },
        sendAnyway: { right: [], isAsync: true },
        listCopies: { right: [], isAsync: true },
        log: { right: [3] },
        digest: { right: [] },
        metrics: { right: [] },
        size: { right: [] },
        on: { right: ['state', listener] },
        predict: { right: [{ settled: Promise.resolve(0) }] },
        propose: { right: ['x', { ...later, expiresInMs: 500 }], isAsync: true },
        read: { right: [() => 1, { ...later, consistency: 'linearizable' }], isAsync: true },
        // A group with a quorum rejects this call and keeps running.
        recover: { right: [{ acceptDataLoss: true }], isAsync: true },
        rename: { right: ['Groceries'], isAsync: true },
        runInOneTab: { right: [listener] },
        snapshot: { right: [later], isAsync: true },
        setRoomName: { right: ['K9MF28', { ...later, password: 'secret' }], isAsync: true },
        setFindable: { right: [true], isAsync: true },
        select: { right: [(state: readonly string[]) => state.length, { isEqual: Object.is, optimistic: true }] },
        setMinDurableCopies: { right: [0, later], isAsync: true },
        sinceLeaderContact: { right: [] },
        status: { right: [] },
        upgrade: { right: [later], isAsync: true },
        time: { right: [] },
        waitFor: { right: [1, later], isAsync: true },
        // A group without a split rejects this call and keeps running.
        yieldToSurvivor: { right: [], isAsync: true },
      },
      ends: ['close', 'closeWhenSettled', asyncDispose],
    },
    {
      name: 'Members',
      object: group.members,
      calls: {
        promote: change,
        demote: change,
        remove: { ...change, right: [group.memberId, { ...later, ifVersion: 1, ban: true }] },
        unban: change,
        waitForVoters: { right: [1, later], isAsync: true },
        transferLeadership: { ...change, right: [group.memberId, later] },
      },
    },
    {
      name: 'Presence',
      object: group.presence,
      calls: {
        ...store,
        on: { right: ['join', listener] },
        select: { right: [({ all }: { all: readonly unknown[] }) => all.length] },
        set: { right: [{ name: 'Ann' }] },
        update: { right: [{ name: 'Ben' }] },
      },
      internal: ['alsoFit', 'refresh'],
    },
    { name: 'a store', object: group.select((state) => state.length), calls: store, internal: ['subscribeEagerly'] },
    {
      name: 'commands',
      object: group.commands(),
      calls: { next: { right: [], isAsync: true }, 'Symbol(Symbol.asyncIterator)': { right: [] } },
      ends: ['return'],
    },
  ];
}

/** Returns the additional API objects of an access-controlled group. */
export function ofUsers({ users, invites, me }: Sayings): Subject[] {
  const [{ id: invite }] = invites.list as [(typeof invites.list)[0]];
  return [
    {
      name: 'Users',
      object: users,
      // The last owner cannot be removed or demoted, so these calls leave the group usable.
      calls: {
        linkDevice: { right: [later], isAsync: true },
        remove: { right: [me?.id, later], isAsync: true },
        removeDevice: { right: [me?.device, later], isAsync: true },
        setRole: { right: [me?.id, 'editor', later], isAsync: true },
        readmit: { right: ['a user', later], isAsync: true },
        erase: { right: ['a user', later], isAsync: true },
        takeOver: { right: [later], isAsync: true },
      },
    },
    {
      name: 'Invites',
      object: invites,
      calls: {
        create: { right: [{ ...later, role: 'reader', uses: 3, until: 2e12, label: 'the choir' }], isAsync: true },
        linkFor: { right: ['reader'] },
        revoke: { right: [invite, later], isAsync: true },
      },
      internal: ['add'],
    },
  ];
}

export function ofHost(host: Host, { id, invite }: List): Subject {
  const opening = { presence: definePresence(), outbox: { maxCommands: 5, maxBytes: 1000 } };
  return {
    name: 'Host',
    object: host,
    calls: {
      groups: { right: [], isAsync: true },
      create: { right: [list, signalingUrl, 1, opening], isAsync: true },
      join: { right: [list, invite, opening], isAsync: true },
      open: { right: [list, { group: id }, opening], isAsync: true },
      forget: { right: [id], isAsync: true },
      listOpenGroups: { right: [] },
      forgetUnused: { right: [1], isAsync: true },
      waiting: { right: [{ group: id, member: `${'H'.repeat(22)}.IIIIIIIIIII` }], isAsync: true },
    },
    ends: ['close', asyncDispose],
    internal: ['internals', 'leave', 'pageChanged', 'pause', 'replicaOf', 'restore', 'resume'],
  };
}
