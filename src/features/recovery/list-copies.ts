/** Implements `group.listCopies`: finds the copies in which this host has retained a replaced log (I4). */
import { RaftError } from '../../errors.ts';
import type { GroupCopy } from '../../group/split.ts';
import type { FeatureContext } from '../../host/feature-context.ts';
import { convertPayload } from '../../machine/command-conversion.ts';
import { proposalIn } from '../../machine/command-ids.ts';
import { decodeCommand } from '../../machine/log-command.ts';
import { entriesOf, type GroupRecord, storeOf } from '../../storage/database.ts';

/** @throws RaftError STORAGE_FAILED, STORAGE_CORRUPT, or the reason why the group has stopped */
export async function listCopies(context: FeatureContext): Promise<readonly GroupCopy<never>[]> {
  const { platform, record, replicas } = context;
  replicas.checkOpen();
  const records = await platform.database.groups();
  const { retainedLogs = [] } = records.find(({ group }) => group === record.group) ?? {};
  // Such a log may turn out to have nothing that the group lacks.
  const awaitsComparison = ({ group, lost }: GroupRecord): boolean =>
    lost === undefined && retainedLogs.some((log) => log.group === group);
  const copies = records.filter((copy) => copy.origin?.group === record.group && !awaitsComparison(copy));
  return Promise.all(copies.map((copy) => describe(context, copy)));
}

async function describe({ platform, machine }: FeatureContext, copy: GroupRecord): Promise<GroupCopy<never>> {
  // Releases before 0.8 have not recorded what was lost.
  const { indexes, isComplete } = copy.lost ?? { indexes: [], isComplete: false };
  const lost = new Set(indexes);
  const entries = await entriesOf(platform.database, storeOf(copy));
  const commands = entries.flatMap((entry) => {
    const proposal = lost.has(entry.index) ? proposalIn(entry) : null;
    const payload = proposal && convertPayload(machine, proposal.payload, machine.version);
    const decoded = payload === null || payload instanceof RaftError ? null : decodeCommand(machine, payload);
    return decoded === null ? [] : [decoded.command];
  });
  return { id: copy.group, commands, isComplete: isComplete && commands.length === indexes.length };
}
