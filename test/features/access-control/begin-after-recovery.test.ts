/** P15: a server recovers a group between its upgrade and the `begin` operation that enables access control. */
import { expect, test } from 'vitest';
import { bootstrapConfiguration } from '../../../src/core/configuration.ts';
import type { NodeId } from '../../../src/core/types.ts';
import { admitCommands } from '../../../src/features/access-control/member/command-gate.ts';
import { encodeOperation } from '../../../src/features/access-control/table/operations.ts';
import { AccessTable } from '../../../src/features/access-control/table/access-table.ts';
import { forceNewGeneration } from '../../../src/features/recovery/new-generation.ts';
import type { HostDeps } from '../../../src/host/host.ts';
import { randomBytes } from '../../../src/identity/crypto.ts';
import { hostOf } from '../../../src/ids.ts';
import { encodePayload } from '../../../src/machine/log/log-command.ts';
import { defineMachine } from '../../../src/machine/define/reducer.ts';
import { statelessMachine } from '../../../src/machine/define/stateless-machine.ts';
import { newMemberId } from '../../../src/storage/new-member.ts';
import { Browsers } from './browsers.ts';
import { signalingUrl } from '../../host/tabs.ts';

const apply = (state: number, by: number) => ({ state: state + by, result: null });
const open = defineMachine({ name: 'counter', initial: 0, apply });
const second = { name: 'counter', initial: 0, apply, version: 2, previous: open };
/** Leaves the same log as a page that closes right after it has proposed the upgrade to `controlled`. */
const interrupted = defineMachine(second);
const controlled = defineMachine({ ...second, may: 'editor' });
const fixed = { autopilot: false };
const full = { ...fixed, settings: { maxLearners: 0 } };

/** Lets browser 2 enable access control in a group that the server, browser 1, has recovered and leads. */
async function enableAfterRecovery(server: Partial<HostDeps> = {}) {
  const browsers = new Browsers();
  const first = await browsers.browser(0);
  const serverHost = await browsers.browser(1);
  const created = await browsers.opened(first.create(open, signalingUrl, fixed));
  const { id, invite } = created;
  await browsers.outcome(created.propose(1));
  created.close();
  const upgrading = await browsers.opened((await browsers.browser(0)).join(interrupted, invite, fixed));
  await browsers.outcome(upgrading.upgrade());
  const hosted = await browsers.opened(serverHost.join(statelessMachine, invite, fixed));
  await browsers.until(() => hosted.status().member.applied >= upgrading.status().member.applied, 'the join');
  upgrading.close();
  serverHost.close();
  const database = browsers.databases[1] ?? expect.fail();
  await browsers.outcome(forceNewGeneration(database, (await database.group(id)) ?? expect.fail(), randomBytes));

  // A full group keeps the browser outside the configuration, where every browser is until the leader has added it.
  await browsers.opened((await browsers.browser(1, server)).join(statelessMachine, invite, full));
  const page = await browsers.opened((await browsers.browser(2)).join(controlled, invite, fixed));
  await browsers.until(() => page.me !== null, 'access control to begin');
  return { browsers, page };
}

test('a browser that enables access control after a recovery lists the server, which is the only voter', async () => {
  const { browsers, page } = await enableAfterRecovery();
  expect(page.users.list.map((user) => [user.id, user.role])).toEqual([
    [browsers.user(0), 'owner'],
    [browsers.user(1), 'server'],
    [browsers.user(2), 'editor'],
  ]);
  await browsers.outcome(page.propose(2));
  expect(page.state).toBe(3);
});

test("a browser that enables access control in a backend's group leaves the backend an owner", async () => {
  const { browsers, page } = await enableAfterRecovery({ isOwner: () => true });
  expect(page.users.list.find(({ id }) => id === browsers.user(1))?.role).toBe('owner');
});

test('the leader refuses a `begin` operation that omits a voter or a connected server', async () => {
  const browsers = new Browsers();
  const newMember = async (number: number): Promise<NodeId> =>
    newMemberId((await browsers.browser(number)).id, randomBytes);
  const proposer = await newMember(0);
  const voter = await newMember(1);
  const server = await newMember(2);
  const configuration = { ...bootstrapConfiguration([voter]), learners: [server] };
  const leader = {
    raft: { configuration, entryAt: () => undefined, appliedIndex: 0, lastIndex: 0 },
    table: new AccessTable(),
    machine: { version: 1 },
    peers: { isAwaitingReportOf: () => false, isAlwaysOn: (id: NodeId) => id === server },
  };
  const isAdmitted = (...members: NodeId[]): boolean => {
    const users = members.map((id) => ({ device: hostOf(id), role: 'owner' as const }));
    const body = encodeOperation({ kind: 'begin', users, invites: [] });
    return admitCommands(leader, proposer, [encodePayload({ kind: 'access-control', version: 1, body })]) !== null;
  };
  expect(isAdmitted(proposer, server)).toBe(false);
  expect(isAdmitted(proposer, voter)).toBe(false);
  expect(isAdmitted(proposer, voter, server)).toBe(true);
});

test('P15 the leader refuses a `begin` operation for a version that the group does not run yet', async () => {
  const proposer = newMemberId((await new Browsers().browser(0)).id, randomBytes);
  const body = encodeOperation({ kind: 'begin', users: [{ device: hostOf(proposer), role: 'owner' }], invites: [] });
  const isAdmitted = (version: number | null, lastIndex = 0): boolean => {
    const leader = {
      raft: { configuration: bootstrapConfiguration([proposer]), entryAt: () => undefined, appliedIndex: 0, lastIndex },
      table: new AccessTable(),
      machine: { version },
      peers: { isAwaitingReportOf: () => false, isAlwaysOn: () => false },
    };
    return admitCommands(leader, proposer, [encodePayload({ kind: 'access-control', version: 2, body })]) !== null;
  };
  expect(isAdmitted(1)).toBe(false);
  expect(isAdmitted(2)).toBe(true);
  expect(isAdmitted(null)).toBe(true);
  // The leader has not applied the commands that decide the version.
  expect(isAdmitted(null, 5)).toBe(false);
});
