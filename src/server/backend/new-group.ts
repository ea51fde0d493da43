/**
 * Creates the first entries of a backend's group. The server's member is log-only and cannot write them, so the
 * application's machine runs once on a temporary database, as the member that the server then takes over.
 */
import type { Clock } from '../../clock.ts';
import { RaftError } from '../../errors.ts';
import { proposeAccounts, tableOf } from '../../features/access-control/member/access-policy.ts';
import type { AnyGroup, AnyMachine } from '../../host/feature.ts';
import type { Host } from '../../host/host.ts';
import type { OpeningOptions } from '../../host/opening-options.ts';
import { identityOf } from '../../identity/host-keys.ts';
import { storedIn } from '../../storage/cross-tab-database.ts';
import { MemoryDatabase } from '../../storage/memory.ts';
import type { EmptyNamespace, NewGroup } from '../namespaces/backend-calls.ts';
import { openBackendHost } from './backend-host.ts';

/** `NewGroup` has only a log. */
const noSnapshots = { entries: Number.MAX_SAFE_INTEGER, bytes: Number.MAX_SAFE_INTEGER, isExact: true };
/** How many inherited operations are pending at once. */
const batchSize = 64;

/** Enables accounts, and applies the operations that the group inherits from an expired one (O3). */
async function inherit(
  host: Host,
  group: AnyGroup,
  operations: readonly Uint8Array[],
  signal: AbortSignal,
): Promise<void> {
  const { clock, proposing } = group.control;
  const member = host.replicaOf(group.id)?.member;
  if (member === undefined) throw new RaftError('INVARIANT_VIOLATED', 'the new group has no member');
  proposeAccounts(member, clock.wallTime());
  while (tableOf(member)?.backend === null) await group.waitFor(member.appliedIndex + 1, { signal });
  for (let first = 0; first < operations.length; first += batchSize) {
    const batch = operations.slice(first, first + batchSize);
    await Promise.all(batch.map((operation) => proposing.proposeSystem(operation, { signal })));
  }
}

function refuseToConnect(): never {
  throw new Error('a group that is being created has no server');
}

/** @throws RaftError INVALID_ARGUMENT for a machine that cannot start; ABORTED */
export async function newGroup(
  machine: AnyMachine,
  { hostKey, inherited = [] }: EmptyNamespace,
  clock: Clock,
  signal: AbortSignal,
  options: OpeningOptions<unknown> = {},
): Promise<NewGroup> {
  const database = new MemoryDatabase(await identityOf(hostKey));
  const host = await openBackendHost({ database, clock, connect: refuseToConnect });
  try {
    // This member is temporary, so it must not open the database of a persistent machine.
    const temporary = 'openStore' in machine ? { ...machine, openStore: undefined } : machine;
    const group = await host.create(temporary, null, { ...options, settings: { snapshots: noSnapshots } });
    // Commit the machine version. With `may`, this also waits until access control is enabled.
    await group.upgrade({ signal });
    if (machine.hasPeople?.(machine.version) === true) {
      while (group.me === null) await group.waitFor(group.status().member.applied + 1, { signal });
      if (inherited.length > 0) await inherit(host, group, inherited, signal);
    }
    group.close();
    await database.flush(group.id);
    const stored = await database.group(group.id);
    const log = await storedIn(database.records(group.id));
    if (stored === null || log === null) throw new RaftError('INVARIANT_VIOLATED', 'the new group was not stored');
    const { member, access, keys } = stored;
    const record = { group: group.id, member, access, machine: machine.name, signaling: null, ...(keys && { keys }) };
    return { record, state: log.state };
  } finally {
    host.close();
  }
}
