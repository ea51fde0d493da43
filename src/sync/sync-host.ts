/** Gives a tracker what the public `Group` lacks, from the host that has opened the group. */
import { failureSourceOf } from '../host/failure-source.ts';
import { contextOf, type FeatureContext } from '../host/feature-context.ts';
import type { GroupId } from '../ids.ts';
import { exportCustom } from '../storage/custom-inspection.ts';
import { keptTableOf } from '../storage/kept-table-of.ts';
import { rootOf } from '../transport/signaling/access-token.ts';
import type { SomeGroup, SyncHost } from './context.ts';
import type { SyncEnvironment } from './environment.ts';
import { startPreview } from './preview-command.ts';
import { awaitsComparison, decidedOffers, forgetCopy, readCopy } from './stored-copies.ts';

/** A group's address comes from its invite, so a preview that opens a production link is connected to production. */
function isOwnSite({ record, options }: FeatureContext, siteHost: string | null): boolean {
  if (record.signaling === null) return true;
  if (options.signaling) return rootOf(options.signaling) === rootOf(record.signaling);
  return siteHost === null || new URL(record.signaling).host === siteHost;
}

/** Predicts the check of `group.recover`. Only its server can recover a group with accounts. */
function mayRecover({ group, record, replicas }: FeatureContext): boolean {
  const { isReadOnly, member } = replicas.visible;
  if (isReadOnly || record.account !== undefined || member.policy.links.excludes(member.id)) return false;
  return group.me === null || group.me.role === 'owner';
}

async function markTracked({ platform: { database }, record }: FeatureContext): Promise<void> {
  if (database.kept === undefined || record.keepsFailures === true) return;
  await database.updateGroup(record.group, { keepsFailures: true });
}

async function markReportsResults({ platform: { database }, record }: FeatureContext): Promise<void> {
  if (database.kept === undefined || record.reportsResults === true) return;
  await database.updateGroup(record.group, { reportsResults: true });
}

async function exportStore({ platform: { database } }: FeatureContext, id: GroupId): Promise<Blob> {
  const pieces: BlobPart[] = [];
  for await (const piece of exportCustom(database, id)) pieces.push(piece as Uint8Array<ArrayBuffer>);
  return new Blob(pieces, { type: 'application/octet-stream' });
}

export function syncHost(group: SomeGroup, environment: SyncEnvironment): SyncHost {
  const local = contextOf(group);
  const { replica } = group.control;
  const { database } = local.platform;
  const { account, origin } = local.record;
  // A stopped group may be that of the previous user.
  if (account !== undefined && group.status().stopped === null) {
    environment.memory.eraseOthers(database.host, group.id, account);
  }
  return {
    failures: failureSourceOf(local),
    erasures: local.erasures,
    replacements: local.replacements,
    table: keptTableOf(database),
    memory: environment.memory.of(database.host, group.id, account),
    user: account,
    hasBrowserUsers: local.machine.hasPeople !== undefined && account === undefined && origin === undefined,
    groupName: () => local.name,
    browserUser: () => replica().member.policy.signing.user?.(),
    // After a failed write, the next page's tracker gets the early failures from memory, and writes again.
    markTracked: () => markTracked(local).catch(() => undefined),
    markReportsResults: () => markReportsResults(local).catch(() => undefined),
    isOwnSite: () => isOwnSite(local, environment.siteHost),
    isPrimary: () => local.replicas.isPrimary(),
    mayRecover: () => mayRecover(local),
    undoneByYield: () => local.features.find((feature) => 'undoneByYield' in feature)?.undoneByYield?.() ?? null,
    receiptStop() {
      const { member } = replica();
      return member.isStoppedByReceipt ? { mayOverrule: member.components.receipts.mayOverrule } : null;
    },
    appliedIndex: () => replica().member.appliedIndex,
    preview: (command) => startPreview(group, 'in-force').apply(command),
    startPreview: (rules) => startPreview(group, rules ?? 'in-force'),
    isStale: () => replica().isCopy,
    awaitsComparison: () => awaitsComparison(local),
    causeOf: async (id) => (await database.group(id))?.replaced?.cause,
    readCopy: (id) => readCopy(local, id),
    decidedOffers: (id) => decidedOffers(local, id),
    saveDecidedOffers: (id, decided) => database.updateGroup(id, { decided }),
    exportStore: (id) => exportStore(local, id),
    forgetCopy: (id) => forgetCopy(local, id),
  };
}
