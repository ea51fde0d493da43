/** The sentence of every cause, and the kinds of group in which it must make sense. */
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import type { NodeId } from '../../src/core/types.ts';
import { describeCause } from '../../src/group/cause-sentences.ts';
import type { Cause } from '../../src/group/cause.ts';
import type { AbsentMember } from '../../src/group/replica.ts';
import type { StallCause } from '../../src/transport/messages.ts';
import type { ServerRefusal } from '../../src/transport/transport.ts';

/**
 * What a group must have for a cause to occur. A sentence may refer only to that: `signaling` is a server of either
 * kind, `server` one that stores the group, and `invite` any group without accounts.
 */
type Premise = 'nothing' | 'signaling' | 'server' | 'invite';

type Kind = Cause['kind'];
/** `detail` is a value or a remedy that the sentence must contain. */
type Row<Of extends Kind> = readonly [fields: Omit<Extract<Cause, { kind: Of }>, 'kind'>, Premise, detail?: string];

const absent = (name: string | null): AbsentMember => ({ id: 'member' as NodeId, name, since: null });

const refusals: Record<ServerRefusal, Premise> = {
  'topic-full': 'signaling',
  'too-many-topics': 'signaling',
  'server-full': 'signaling',
  'address-full': 'signaling',
  'origin-refused': 'signaling',
  unauthorized: 'signaling',
  'token-failed': 'signaling',
  unavailable: 'signaling',
  'invite-required': 'invite',
  draining: 'signaling',
  'handshake-timeout': 'signaling',
  'slow-reader': 'signaling',
  'rate-limited': 'signaling',
  incompatible: 'signaling',
  'too-many-faults': 'signaling',
  malformed: 'signaling',
  'too-large': 'signaling',
  'not-in-topic': 'signaling',
  'no-such-peer': 'signaling',
};

const stalls: Record<StallCause, Premise> = {
  'server-full': 'server',
  'server-storage': 'server',
  storage: 'nothing',
  replication: 'nothing',
  'removed-voter': 'nothing',
};

const keysOf = <Key extends string>(record: Record<Key, unknown>): Key[] => Object.keys(record) as Key[];

/** The mapped type makes the compiler reject a missing or unknown cause. */
const table: { readonly [Of in Kind]: readonly Row<Of>[] } = {
  connecting: [
    [{ to: 'server' }, 'signaling'],
    [{ to: 'peers' }, 'nothing'],
    [{ to: 'room' }, 'nothing'],
  ],
  offline: [[{}, 'nothing', 'offline']],
  'server-unreachable': [[{}, 'signaling']],
  queued: [[{}, 'signaling']],
  'server-refused': keysOf(refusals).map((reason) => [{ reason }, refusals[reason]]),
  'not-hosted': [[{ message: 'the server is not saving this' }, 'server', 'not saving this']],
  'not-admitted': [[{}, 'server']],
  'peers-unreachable': [
    [{ mayNeedPermission: false }, 'signaling', 'TURN'],
    [{ mayNeedPermission: false, lacksIceServers: true }, 'signaling', 'option iceServers or the flag --ice-servers'],
    [{ mayNeedPermission: true }, 'signaling', 'local network'],
  ],
  'no-members-online': [
    [{ isLocalOnly: true }, 'invite', 'another tab'],
    [{ isLocalOnly: false }, 'nothing'],
    [{ isLocalOnly: false, needsQuorum: true }, 'nothing', 'enough'],
    [{ isLocalOnly: false, needsQuorum: true, isUnknownLink: true }, 'invite', 'do not know this personal link'],
  ],
  loading: [
    [{ progress: null }, 'nothing'],
    [{ progress: 0.25 }, 'nothing', '25%'],
  ],
  'no-quorum': [
    [{ missing: [absent('Ann')], needed: 1 }, 'nothing', "Ann's browser"],
    [{ missing: [absent(null)], needed: 1 }, 'nothing', 'another browser'],
    [{ missing: [absent('Ann'), absent(null)], needed: 1 }, 'nothing', 'for Ann or someone else to'],
    [{ missing: ['Ann', 'Ben'].map(absent), needed: 2 }, 'nothing', 'for Ann and Ben to'],
    [{ missing: ['Ann', null, null].map(absent), needed: 2 }, 'nothing', 'for any 2 of Ann and 2 others to'],
    [{ missing: [null, null, null].map(absent), needed: 2 }, 'nothing', 'for 2 more people to'],
    [{ missing: [absent('Ann')], needed: 1, isUncertain: true }, 'nothing', 'or in the browser that used it last'],
    [{ missing: ['Ann', 'Ben'].map(absent), needed: 1, isUncertain: true }, 'nothing', 'for Ann and Ben to'],
    [{ missing: [null, null].map(absent), needed: 1, isUncertain: true }, 'nothing', 'the last to leave'],
  ],
  'version-mismatch': [
    [{ reason: 'page-outdated' }, 'nothing', 'this page needs an update'],
    [{ reason: 'peer-outdated' }, 'nothing', 'another tab or device must reload'],
    [{ reason: 'server-outdated' }, 'server', 'the server must be updated'],
  ],
  electing: [[{}, 'nothing']],
  'too-few-copies': [[{ required: 2, available: 1 }, 'nothing', 'another device']],
  'seal-waiting': [[{ reason: 'needs-owner' }, 'nothing', 'an owner']],
  'due-waiting': [[{ reason: 'needs-owner' }, 'nothing', 'an owner']],
  'earlier-change': [
    [{ reason: 'other-tab' }, 'nothing', 'another tab'],
    [{ reason: 'other-version' }, 'nothing', 'reload'],
  ],
  'due-backlog': [[{}, 'nothing']],
  'clock-behind': [[{ until: 1 }, 'server']],
  stalled: keysOf(stalls).map((reason) => [{ reason }, stalls[reason]]),
  'stale-data': [[{}, 'nothing']],
  'awaits-recovery': [[{}, 'server']],
  'no-webrtc': [[{}, 'nothing', 'enable WebRTC']],
  'browser-slow': [
    [{ api: 'crypto' }, 'nothing', 'encryption'],
    [{ api: 'storage' }, 'nothing', 'storage'],
    [{ api: 'download' }, 'nothing', 'reload'],
    [{ api: 'locks' }, 'nothing', 'another tab'],
  ],
  'not-loaded': [[{}, 'nothing', 'reload']],
  'insecure-address': [[{}, 'signaling', 'wss:']],
  'transport-unavailable': [[{}, 'nothing']],
  stopped: [[{ code: 'SIGNED_OUT', message: 'You have signed out.' }, 'nothing', 'signed out']],
};

const rows = keysOf(table).flatMap((kind) =>
  table[kind].map(([fields, premise, detail = '']) => ({ cause: { kind, ...fields } as Cause, premise, detail })),
);

/** What a sentence must not mention, because some group with that premise lacks it. */
const unfounded: Record<Premise, RegExp> = {
  nothing: /server|invite|link|sign in|account|connecti\w+ to the others/,
  signaling: /server's|invite|link|sign in|account/,
  server: /invite|link|sign in|account/,
  invite: /server's|sign in|account/,
};

test.each(rows)('describes $cause for end users, without assuming more than $premise', ({ cause, premise, detail }) => {
  const actual = describeCause(cause, 0);
  expect(actual).toContain(detail);
  expect(actual).toMatch(/^[a-z].+[^.]$/);
  expect(actual).not.toMatch(/undefined|null|NaN/);
  expect(actual).not.toMatch(unfounded[premise]);
  expect(actual).not.toMatch(/quorum|leader|voter|learner|replica\b|snapshot|commit/);
});

test('gives each cause its own sentence, except the refusals of a malformed request', () => {
  const malformed = new Set<ServerRefusal>(['too-many-faults', 'too-large', 'not-in-topic', 'no-such-peer']);
  const distinct = rows.filter(({ cause }) => cause.kind !== 'server-refused' || !malformed.has(cause.reason));
  expect(new Set(distinct.map(({ cause }) => describeCause(cause, 0))).size).toBe(distinct.length);
});

test.each(keysOf(table))('%s has a row in this table and in the guide', (kind) => {
  expect(table[kind]).not.toHaveLength(0);
  expect(readFileSync('docs/guides/connection-status.md', 'utf8')).toContain(`\n| \`${kind}\` `);
});
