/** The application's request handlers. Each opens a group in the server, and reports to the model as a page does. */
import { RaftError, type RaftErrorCode } from '../../src/errors.ts';
import { idsIn, machineOf, proposalOf } from './application.ts';
import type { Acknowledgement } from './model/ledger.ts';
import type { Link } from './model/rights.ts';
import { expectStored, type SimGroup } from './page.ts';
import { exited, type ServerProcess } from './server-process.ts';
import type { Site } from './site.ts';
import type { Stage } from './stage.ts';
import { receiptOf } from './stored-writes.ts';

const author = 'the backend';

/** The errors that a fault, a deployment or an operator explains. */
const expected: readonly RaftErrorCode[] = [
  ...(['TIMEOUT', 'CLOSED', 'RECOVERED', 'UPGRADE_REQUIRED', 'NOT_ALLOWED'] as const),
  ...(['NO_SUCH_GROUP', 'STORAGE_LOST', 'STORAGE_FAILED', 'VERSION_NOT_IN_FORCE'] as const),
];

/** Records that the server has confirmed a change of rights just now. */
export function acknowledgeInServer(stage: Stage, site: Site): Acknowledgement {
  const mayBeLost = site.ledger.needsMarker;
  const acknowledgement = { at: stage.scheduler.now, storedAt: null, isCopied: false, mayBeLost };
  if (!mayBeLost) expectStored(stage, acknowledgement);
  return acknowledgement;
}

/** Checks the state with which a backend's `open` has resolved. It may lack writes only if it is marked as stale. */
export function checkOpened({ ledger }: Site, reader: string, startedAt: number, group: SimGroup): void {
  const isMarkedStale = group.status().cause?.kind === 'awaits-recovery';
  const completeUntil = isMarkedStale ? -Infinity : startedAt;
  ledger.checkRead(reader, completeUntil, idsIn(group.state), false);
}

/** Whether the deployed version adds roles to a group that the backend has created, so that only it can upgrade. */
export const awaitsBackend = ({ plan, deployed }: Site): boolean =>
  plan.isCreatedByBackend && plan.accessControlFrom === 2 && deployed === 2;

async function addRoles(stage: Stage, site: Site, group: SimGroup): Promise<void> {
  // A server that has missed a recovery would reject it afterwards.
  if (site.isRecoveryImminent || site.hasUnseenRecovery) return;
  await group.upgrade();
  site.upgrade = acknowledgeInServer(stage, site);
  stage.report.count('upgrade');
  stage.report.tell(`${author} has upgraded ${site.name}`);
}

/** Opens the group, checks its state, and runs a handler. Resolves with null if that fails, or the server exits. */
export async function handle<Result>(
  stage: Stage,
  site: Site,
  handler: (group: SimGroup) => Promise<Result>,
  at: ServerProcess | null = stage.server.serving,
): Promise<Result | null> {
  const { scheduler, report } = stage;
  const { plan, deployed } = site;
  const machine = (site.backendMachines[deployed] ??= machineOf(plan, { version: deployed, fault: null }, report));
  // Without an id, `open` creates a group if the namespace has none.
  const byName = plan.isCreatedByBackend && (site.id === null || site.kept !== null);
  if (!byName && site.id === null) return null;
  if (byName) site.opensByName++;
  const result = await at?.request(async (backend) => {
    const startedAt = scheduler.now;
    const group = await backend.open({
      name: plan.serverName,
      machine,
      minDurableCopies: plan.minDurableCopies,
      id: byName ? undefined : (site.id ?? undefined),
    });
    try {
      site.id ??= group.id;
      if (group.id !== site.id) report.fail('one-name', `${author} opened a second group named ${site.name}`);
      report.tell(`${author} has opened ${site.name} with ${idsIn(group.state).join(' ')}`);
      checkOpened(site, author, startedAt, group);
      if (awaitsBackend(site) && group.versions.pendingUpgrade !== null) await addRoles(stage, site, group);
      return await handler(group);
    } finally {
      group.close();
    }
  });
  if (byName) site.opensByName--;
  if (!(result instanceof Error)) return result ?? null;
  report.tell(`${author} fails a request to ${site.name}: ${String(result)}`);
  const isExpected = result instanceof RaftError ? expected.includes(result.code) : result === exited;
  if (!isExpected) report.fail('crash', `${author} fails with ${result.stack}`);
  return null;
}

/**
 * Resolves with the ids of a linearizable read.
 * @param due delays the read, after the group has been opened
 */
export function readInBackend(
  stage: Stage,
  site: Site,
  at?: ServerProcess | null,
  due?: Promise<void>,
): Promise<readonly number[] | null> {
  return handle(
    stage,
    site,
    async (group) => {
      if (due !== undefined) await due;
      const startedAt = stage.scheduler.now;
      const { value: ids } = await group.read(idsIn);
      site.ledger.checkRead(author, startedAt, ids, false);
      stage.report.count('backend read');
      return ids;
    },
    at,
  );
}

/** Resolves with true once the write is acknowledged. */
export function writeInBackend(stage: Stage, site: Site, at?: ServerProcess | null): Promise<boolean | null> {
  const { scheduler, report } = stage;
  const { ledger, plan, deployed } = site;
  return handle(
    stage,
    site,
    async (group) => {
      const write = ledger.propose(author, scheduler.now);
      const isGuest = !plan.isCreatedByBackend && plan.accessControlFrom === 1;
      report.tell(`${author} proposes write ${write.id} to ${site.name}`);
      try {
        await group.propose(proposalOf(plan, deployed, write.id, ''));
      } catch (error) {
        if (error instanceof RaftError) write.outcome = error.outcome;
        if (error instanceof RaftError && error.code === 'NOT_ALLOWED') report.count('backend write refused');
        throw error;
      }
      const mayBeLost = !ledger.isCurrent(idsIn(group.state));
      ledger.acknowledge(write, { at: scheduler.now, storedAt: null, isCopied: false, mayBeLost });
      site.losses.acknowledge(receiptOf(group, write.id, author));
      report.tell(`${author}: write ${write.id} is acknowledged`);
      report.count('backend write acknowledged');
      if (isGuest) report.fail('rights', `${author} made write ${write.id} to ${site.name} without a role`);
      return true;
    },
    at,
  );
}

/** Creates an invite for editors. Resolves with null unless the backend is the group's only owner. */
export function inviteAsOnlyOwner(stage: Stage, site: Site): Promise<{ link: Link; made: Acknowledgement } | null> {
  return handle(stage, site, async ({ me, users, invites }) => {
    if (me?.role !== 'owner' || users.list.filter(({ role }) => role === 'owner').length > 1) return null;
    const text = await invites.create({ role: 'editor' });
    const terms = { role: 'editor', isSingleUse: false, until: Infinity } as const;
    stage.report.tell(`${author} has made an invite, as the only owner of ${site.name}`);
    const link = site.rights.addLink({ ...terms, text, knownAt: stage.scheduler.now });
    return { link, made: acknowledgeInServer(stage, site) };
  });
}

/** Creates the group, or opens the one that an earlier attempt has left. Resolves with the links that it hands out. */
export function createInBackend(stage: Stage, site: Site): Promise<{ founder: Link; entrance: Link } | null> {
  const hasAccessControl = site.plan.accessControlFrom === 1;
  const link = (text: string, role: Link['role']): Link =>
    site.rights.addLink({ text, role, isSingleUse: false, until: Infinity, knownAt: stage.scheduler.now });
  return handle(stage, site, async (group) => {
    const owner = hasAccessControl ? await group.invites.create({ role: 'owner' }) : null;
    const entrance = link(group.invite, hasAccessControl ? 'editor' : 'owner');
    link(group.readOnlyInvite, 'reader');
    stage.report.count('group created by the backend');
    return { entrance, founder: owner === null ? entrance : link(owner, 'owner') };
  });
}
