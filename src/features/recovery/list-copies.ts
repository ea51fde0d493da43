/** Implements `group.listCopies`: finds the copies in which this host has retained a replaced log (I4). */
import type { Entry } from '../../core/types.ts';
import type { GroupCopy } from '../../group/split.ts';
import type { FeatureContext } from '../../host/feature-context.ts';
import { proposalIn } from '../../machine/log/command-ids.ts';
import { entriesOf, type GroupRecord, storeOf } from '../../storage/database.ts';

/** @throws RaftError STORAGE_FAILED, STORAGE_CORRUPT, or the reason why the group has stopped */
export async function listCopies(context: FeatureContext): Promise<readonly GroupCopy<never>[]> {
  const { platform, record, replicas } = context;
  replicas.checkOpen();
  const records = await platform.database.groups();
  const { retainedLogs = [], store } = records.find(({ group }) => group === record.group) ?? {};
  // Such a log may turn out to have nothing that the group lacks.
  const awaitsComparison = ({ group, lost }: GroupRecord): boolean =>
    lost === undefined && retainedLogs.some((log) => log.group === group);
  const copies = records.filter((copy) => copy.origin?.group === record.group && !awaitsComparison(copy));
  const listed: GroupCopy<never>[] = [];
  for (const copy of copies)
    if (await isOwn(context, copy, store !== undefined)) listed.push(await describe(context, copy));
  return listed;
}

/**
 * A copy can outlast its group, and so be there when the next user of the browser joins (P46).
 * @param wasReplaced whether the member has been replaced since the group was stored for this user
 */
async function isOwn({ features, record }: FeatureContext, copy: GroupRecord, wasReplaced: boolean): Promise<boolean> {
  const verifier = features.find((feature) => feature.copyVerifier)?.copyVerifier;
  if (verifier) return verifier.isOwn(copy);
  if (copy.replaced) return copy.replaced.account === record.account;
  // Without access control, a copy from before 1.0 names no user. Only a replaced member can have left it.
  return record.account === undefined || wasReplaced;
}

async function describe(context: FeatureContext, copy: GroupRecord): Promise<GroupCopy<never>> {
  // Releases before 0.8 have not recorded what was lost.
  const { indexes, isComplete } = copy.lost ?? { indexes: [], isComplete: false };
  const entries = await entriesOf(context.platform.database, storeOf(copy));
  const commands = lostCommands(context, copy, entries).map(({ command }) => command);
  return { id: copy.group, commands, isComplete: isComplete && commands.length === indexes.length };
}

/** Returns `GroupCopy.commands`, each with its entry. */
export function lostCommands(
  { group }: Pick<FeatureContext, 'group'>,
  copy: GroupRecord,
  entries: readonly Entry[],
): { readonly entry: Entry; readonly command: never }[] {
  const lost = new Set(copy.lost?.indexes);
  return entries.flatMap((entry) => {
    const proposal = lost.has(entry.index) ? proposalIn(entry) : null;
    const decoded = proposal && group.control.commands.decodeConverted(proposal.payload);
    return decoded === null ? [] : [{ entry, command: decoded.command }];
  });
}
