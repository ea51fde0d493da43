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
type Row<Of extends Kind> = readonly [fields: Omit<Extract<Cause, { kind: Of }>, 'kind'>, Premise, sentence: string];

const absent = (name: string | null): AbsentMember => ({ id: 'member' as NodeId, name, since: null });
const otherNetwork = 'try another network, or ask the site to add a relay (TURN) server';
const wrongMessage = 'it did not understand a request from this page';

const refusals: Record<ServerRefusal, string> = {
  'topic-full': 'this group is full',
  'too-many-topics': 'too many groups are open in this browser',
  'server-full': 'it is full',
  'address-full': 'too many people are connected from your network',
  'origin-refused': 'it does not accept connections from this site',
  unauthorized: 'this page is not authorized to use it',
  'token-failed': 'this page could not get an access token',
  unavailable: 'it is temporarily unavailable',
  'invite-required': 'you need an invite link',
  draining: 'it is shutting down',
  'handshake-timeout': 'this page took too long to connect',
  'slow-reader': 'your connection is too slow',
  'rate-limited': 'this page sent too many requests',
  incompatible: 'its version is not compatible with this page',
  'too-many-faults': wrongMessage,
  malformed: wrongMessage,
  'too-large': wrongMessage,
  'not-in-topic': wrongMessage,
  'no-such-peer': wrongMessage,
};

const stalls: Record<StallCause, readonly [Premise, string]> = {
  'server-full': ['server', "the server's disk is full: saving will resume when space is available"],
  'server-storage': ['server', "waiting for the server's disk, which is slow or not responding"],
  storage: ['nothing', "waiting for a device's storage, which is slow, full or not responding"],
  replication: ['nothing', 'waiting for other devices to save the changes: their connection or storage is slow'],
  'removed-voter': ['nothing', 'someone was removed: waiting for other members to be online and confirm that'],
};

const keysOf = <Key extends string>(record: Record<Key, unknown>): Key[] => Object.keys(record) as Key[];

/** The mapped type makes the compiler reject a missing or unknown cause. */
const table: { readonly [Of in Kind]: readonly Row<Of>[] } = {
  connecting: [
    [{ to: 'server' }, 'signaling', 'connecting to the server'],
    [{ to: 'peers' }, 'nothing', 'connecting to the others'],
    [{ to: 'room' }, 'nothing', 'looking for others'],
  ],
  offline: [[{}, 'nothing', 'you are offline: this page will reconnect automatically']],
  'server-unreachable': [[{}, 'signaling', 'the server cannot be reached: this page keeps trying']],
  queued: [[{}, 'signaling', 'the server is busy: this page is waiting for its turn']],
  'server-refused': keysOf(refusals).map((reason) => [
    { reason },
    reason === 'invite-required' ? 'invite' : 'signaling',
    `waiting for the server: ${refusals[reason]}`,
  ]),
  'not-hosted': [[{ message: 'the server is not saving this' }, 'server', 'the server is not saving this']],
  'not-admitted': [[{}, 'server', 'the server is online, but has not admitted this browser yet']],
  'peers-unreachable': [
    [{ mayNeedPermission: false }, 'signaling', `another browser is online, but cannot be reached: ${otherNetwork}`],
    [
      { mayNeedPermission: true },
      'signaling',
      `another browser is online, but cannot be reached: if this browser asks for access to your local network, allow it. Otherwise ${otherNetwork}`,
    ],
  ],
  'no-members-online': [
    [
      { isLocalOnly: true },
      'invite',
      'joining: this link only works while the page is open in another tab of this browser',
    ],
    [{ isLocalOnly: false }, 'nothing', 'joining: waiting for someone who already has access to open this page'],
    [
      { isLocalOnly: false, needsQuorum: true },
      'nothing',
      'joining: waiting until enough of the people who have access are online to let you in',
    ],
  ],
  loading: [
    [{ progress: null }, 'nothing', 'loading the latest data'],
    [{ progress: 0.25 }, 'nothing', 'loading the latest data: 25%'],
  ],
  'no-quorum': [
    [
      { missing: [absent('Ann')], needed: 1 },
      'nothing',
      "waiting for Ann's browser: reopen this page there to continue",
    ],
    [
      { missing: [absent(null)], needed: 1 },
      'nothing',
      'waiting for another browser: reopen this page there to continue',
    ],
    [
      { missing: [absent('Ann'), absent(null)], needed: 1 },
      'nothing',
      'waiting for 1 of 2 browsers: Ann, browser 2; reopen this page there to continue',
    ],
  ],
  electing: [[{}, 'nothing', 'reconnecting to the others']],
  'too-few-copies': [
    [
      { required: 2, available: 1 },
      'nothing',
      'waiting for more devices to save the changes: open this page on another device to continue',
    ],
  ],
  'due-waiting': [
    [{ reason: 'earlier-release' }, 'nothing', 'a scheduled change is waiting for the app to be updated everywhere'],
    [{ reason: 'needs-owner' }, 'nothing', 'a scheduled change is waiting for an owner to open this page'],
  ],
  'due-backlog': [[{}, 'nothing', 'catching up on scheduled changes']],
  'clock-behind': [[{ until: 1 }, 'server', "timers are paused, because the server's clock was set back"]],
  stalled: keysOf(stalls).map((reason) => [{ reason }, ...stalls[reason]]),
  'stale-data': [[{}, 'nothing', "this browser's data is out of date: waiting to receive the current data"]],
  'awaits-recovery': [[{}, 'server', 'the server is restoring its data: the latest changes may be missing']],
  'no-webrtc': [
    [{}, 'nothing', 'this browser cannot connect to the others: enable WebRTC in its settings, or use another browser'],
  ],
  'not-loaded': [
    [
      {},
      'nothing',
      'part of this page failed to load, so it cannot connect to the others: if you are online, reload the page',
    ],
  ],
  'insecure-address': [
    [
      {},
      'signaling',
      'this secure page (https:) cannot connect to an insecure server (ws:): the site needs to use a wss: address',
    ],
  ],
  'transport-unavailable': [[{}, 'nothing', 'waiting for a connection to the others']],
  stopped: [[{ code: 'SIGNED_OUT', message: 'You have signed out.' }, 'nothing', 'you have signed out']],
};

const rows = keysOf(table).flatMap((kind) =>
  table[kind].map(([fields, premise, sentence]) => ({ cause: { kind, ...fields } as Cause, premise, sentence })),
);

/** What a sentence must not mention, because some group with that premise lacks it. */
const unfounded: Record<Premise, RegExp> = {
  nothing: /server|invite|link|sign in|account/,
  signaling: /server's|invite|link|sign in|account/,
  server: /invite|link|sign in|account/,
  invite: /server's|sign in|account/,
};

test.each(rows)('$cause.kind says $sentence', ({ cause, premise, sentence }) => {
  const actual = describeCause(cause, 0);
  expect(actual).toBe(sentence);
  expect(actual).not.toMatch(unfounded[premise]);
  expect(actual).not.toMatch(/quorum|leader|voter|learner|replica\b|snapshot|commit/);
});

test.each(keysOf(table))('%s has a sentence in this table, and a row in the guide', (kind) => {
  expect(table[kind]).not.toHaveLength(0);
  expect(readFileSync('docs/guides/connection-status.md', 'utf8')).toContain(`\n| \`${kind}\` `);
});
