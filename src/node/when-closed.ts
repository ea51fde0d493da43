/** Lets a program await the work that follows the synchronous `close` of a group or a host. */
import { setImmediate } from 'node:timers/promises';
import { invalid, orInvalid } from '../arguments.ts';
import { Group } from '../group/group.ts';
import type { Host } from '../host/host.ts';
import { LocalGroup } from '../host/local-group.ts';
import type { GroupPlatform } from '../host/platform.ts';
import type { ProcessHost } from './process-host.ts';

/** For each host, a promise that settles when it has closed, and has released its store and its sockets. */
const releases = new WeakMap<object, Promise<unknown>>();
const hosts = new WeakMap<GroupPlatform, Host>();

/** Registers an open host. Returns the function to call, with the remaining work, when the host closes. @internal */
export function trackRelease(host: Host): (work: Promise<unknown>) => void {
  const { promise: released, resolve: closed } = Promise.withResolvers();
  // Only a program that waits receives the error.
  released.catch(() => undefined);
  releases.set(host, released);
  hosts.set(host.internals().groups.platform, host);
  return closed;
}

/** Waits for the release of a shared host whose last use has just ended. @internal */
export async function untilReleasedIfUnused(host: Host): Promise<void> {
  // `SharedHosts` closes an unused host in a microtask.
  await setImmediate();
  if (host.isClosed) await releases.get(host);
}

/**
 * Resolves when a group has closed or stopped, and its last writes have completed. It does not call `close`. After the
 * last group of a `directory`, the directory can be opened by another process, copied or deleted, and the process can
 * exit. A host of `openNodeHost` holds its directory until it is closed itself: pass the host to wait for that.
 * @throws RaftError INVALID_ARGUMENT, STORAGE_FAILED
 */
export async function whenClosed<State, Command, Result, Value>(
  subject: Group<State, Command, Result, Value> | ProcessHost,
): Promise<void> {
  if (releases.has(subject)) {
    await releases.get(subject);
    return;
  }
  const owner = orInvalid(() => subject instanceof Group && subject.control.owner, 'the group cannot be read: ');
  const local = owner instanceof LocalGroup ? owner : undefined;
  const host = local && hosts.get(local.platform);
  if (local === undefined || host === undefined) throw invalid('pass a group or a host that flotilla/node has opened');
  await new Promise((stopped) => local.group.on('stopped', stopped));
  // The host's other groups may keep it open. The queue also waits for the earlier changes to the store.
  if (!host.isClosed) await local.changeStore(async () => local.platform.database.flush?.());
  await untilReleasedIfUnused(host);
}
