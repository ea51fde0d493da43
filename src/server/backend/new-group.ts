/**
 * Creates the first entries of a backend's group. The server's member is log-only and cannot write them, so the
 * application's machine runs once on a temporary database, as the member that the server then takes over.
 */
import type { Clock } from '../../clock.ts';
import { RaftError } from '../../errors.ts';
import type { AnyMachine } from '../../host/feature.ts';
import type { OpeningOptions } from '../../host/opening-options.ts';
import { identityOf, type KeyBytes } from '../../identity/host-keys.ts';
import { storedIn } from '../../storage/cross-tab-database.ts';
import { MemoryDatabase } from '../../storage/memory.ts';
import type { NewGroup } from '../names/backend-calls.ts';
import { openBackendHost } from './backend-host.ts';

function refuseToConnect(): never {
  throw new Error('a group that is being created has no server');
}

/** @throws RaftError INVALID_ARGUMENT for a machine that cannot start; ABORTED */
export async function newGroup(
  machine: AnyMachine,
  hostKey: KeyBytes,
  clock: Clock,
  signal: AbortSignal,
  options: OpeningOptions<unknown> = {},
): Promise<NewGroup> {
  const database = new MemoryDatabase(await identityOf(hostKey));
  const host = await openBackendHost({ database, clock, connect: refuseToConnect });
  try {
    // This member is temporary, so it must not open the database of a persistent machine.
    const temporary = 'openStore' in machine ? { ...machine, openStore: undefined } : machine;
    const group = await host.create(temporary, null, options);
    // Commit the machine version. With `may`, this also waits until access control is enabled.
    await group.upgrade({ signal });
    if (machine.hasPeople?.(machine.version) === true) {
      while (group.me === null) await group.waitFor(group.status().member.applied + 1, { signal });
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
