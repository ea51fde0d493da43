/** What an owner is told before she recovers a group by her personal link (P48). */
import { votersOf } from '../../../core/configuration.ts';
import type { Configuration, NodeId } from '../../../core/types.ts';
import { haveSameHost, hostOf, type PersonId } from '../../../ids.ts';
import type { AccessTable } from '../table/access-table.ts';
import type { UserRecord } from '../table/records.ts';

interface Situation {
  readonly table: AccessTable;
  /** The member whose log the recovery continues; null if it has disconnected. */
  readonly source: NodeId | null;
  readonly configuration: Configuration;
  readonly linked: readonly NodeId[];
}

interface RecoveryQuestion {
  readonly source: { readonly id: PersonId | null; readonly name: string };
  readonly paragraphs: readonly string[];
  readonly label: string;
}

export function recoveryQuestion({ table, source, configuration, linked }: Situation): RecoveryQuestion {
  const userOf = (member: NodeId | null): UserRecord | null => {
    const author = member === null ? null : table.authorOf(hostOf(member));
    return author && table.user(author.id);
  };
  const describe = (member: NodeId | null): string => {
    const user = userOf(member);
    if (user === null) return member === null ? 'a device that was online a moment ago' : "a former member's device";
    if (table.isServer(user)) return 'the server';
    return user.name === '' ? `an unnamed ${user.role}'s device` : `${user.name}'s device`;
  };
  const missing = votersOf(configuration).filter((voter) => !linked.some((peer) => haveSameHost(peer, voter)));
  const awaited = new Intl.ListFormat('en').format(new Set(missing.map(describe))) || 'other devices';
  const user = userOf(source);
  return {
    source: { id: user?.id ?? null, name: user?.name ?? '' },
    paragraphs: [
      `The group is waiting for ${awaited}. You can continue with the data from ${describe(source)} instead.`,
      'That data may be out of date. Later changes can be lost, and users who were removed since can return.',
      'If you can, first ask whoever used the group last to open it. Afterwards, check the list of members.',
    ],
    label: 'Continue with this data',
  };
}
