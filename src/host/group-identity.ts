/** Runs a group under its own key, if a sign-out has given it one. See `storage/group-identities.ts`. */
import { RaftError } from '../errors.ts';
import { type HostIdentity, hostSigner } from '../identity/host-keys.ts';
import { type GroupId, hostOf } from '../ids.ts';
import type { Database, GroupRecord } from '../storage/database.ts';
import type { Connector } from '../transport/transport.ts';
import type { Platform } from './platform.ts';

export const signedOut = (): RaftError =>
  new RaftError('SIGNED_OUT', 'the user has signed out: open the group again after the next sign-in');

/** Returns a view of `target` with some other properties. Methods run on `target`, which has their private fields. */
function withOverrides<Target extends object>(target: Target, overrides: object): Target {
  return new Proxy(target, {
    get(_target, name) {
      const value: unknown = Reflect.get(Object.hasOwn(overrides, name) ? overrides : target, name);
      return typeof value === 'function' ? (value.bind(target) as unknown) : value;
    },
  });
}

export function databaseAs<Some extends Database>(database: Some, { host, keys }: HostIdentity): Some {
  return host === database.host ? database : withOverrides(database, { host, keys });
}

/** Returns the platform as a group with this identity sees it. */
export function platformAs<Some extends Platform>(platform: Some, identity: HostIdentity): Some {
  const { database, shared } = platform;
  if (identity.host === database.host) return platform;
  return {
    ...platform,
    database: databaseAs(database, identity),
    ...(shared && { shared: { ...shared, database: databaseAs(shared.database, identity) } }),
  };
}

/** Returns a view of the host's connector that claims admission with another device key. The links are shared. */
export async function connectorAs(connector: Connector, identity: HostIdentity): Promise<Connector> {
  const owner = await hostSigner(identity);
  const join: Connector['join'] = (entry, listener) => connector.join({ ...entry, owner }, listener);
  return withOverrides(connector, { join });
}

/**
 * Returns the identity that a member's id names.
 * @throws RaftError STORAGE_CORRUPT
 */
export async function memberIdentity(database: Database, { member }: GroupRecord): Promise<HostIdentity> {
  const identity = hostOf(member) === database.host ? database : await database.groupIdentities?.find(hostOf(member));
  if (!identity) throw new RaftError('STORAGE_CORRUPT', `member ${member} has no host key in this database`);
  return identity;
}

/** Returns the identity for a member that is about to be stored. */
export async function newMemberIdentity(
  database: Database,
  { group, account }: Pick<GroupRecord, 'group' | 'account'>,
): Promise<HostIdentity> {
  return (account === undefined ? await database.groupIdentities?.current(group) : undefined) ?? database;
}

/** Returns the identity that this browser has in a group, whether or not it stores that group. */
export async function identityIn(database: Database, group: GroupId): Promise<HostIdentity> {
  const record = await database.group(group);
  return record === null ? newMemberIdentity(database, { group }) : memberIdentity(database, record);
}

/** Returns whether a sign-out has replaced the key of `record`, which a tab had read before. */
export async function hasRetiredKey(database: Database, record: GroupRecord): Promise<boolean> {
  return (await newMemberIdentity(database, record)).host !== hostOf(record.member);
}
