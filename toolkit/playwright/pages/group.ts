/**
 * The built-in page, used when a test sets no `url`: one group with the `registers` machine. It is an ordinary
 * application that does not depend on the test hook. Its options come from the URL's query string.
 */
import { createGroup, hasInvite, joinGroup } from '../../../src/index.ts';
import { defaultMemberOptions, type VoterPolicy } from '../../../src/member/member-options.ts';
import { registers } from '../../simulation/clients/register-machine.ts';

const given = new URLSearchParams(location.search);
const { snapshots, raft } = defaultMemberOptions;
const entries = Number(given.get('snapshotEntries') ?? snapshots.entries);
const autopilot = given.get('autopilot');

const options = {
  machine: registers,
  iceServers: [],
  outbox: given.has('outbox') || undefined,
  ...(given.has('earlyCommit') && { earlyCommit: given.get('earlyCommit') === 'true' }),
  ...(autopilot !== null && { autopilot: JSON.parse(autopilot) as Partial<VoterPolicy> }),
  settings: { snapshots: { ...snapshots, entries }, raft: { ...raft, trailingEntries: Math.min(entries, 1000) } },
};

const server = given.get('server');
const address = server === null ? { signaling: given.get('signaling') ?? '' } : { server };

const group = hasInvite(location.href)
  ? await joinGroup({ ...options, invite: location.href })
  : await createGroup({ ...options, ...address });
location.hash = group.invite;
