import type { RoomGroup } from '../../errors.ts';
import { nameIn } from '../../group/presence.ts';
import type { GroupStatus } from '../../group/status.ts';
import type { GroupId } from '../../ids.ts';

/** Summarizes a group for users who must choose between several groups with the same room name. */
export function describeGroup(group: {
  readonly id: GroupId;
  status(): GroupStatus;
  readonly presence: { readonly all: readonly { readonly value: unknown }[] };
  readonly changedAt: number | null;
}): RoomGroup {
  const { member, absent } = group.status();
  const online = group.presence.all.map(({ value }) => nameIn(value));
  const names = new Set([...online, ...absent.map(({ name }) => name)]);
  const people = [...names].filter((name) => name !== null);
  return { id: group.id, members: member.members.length, people, changedAt: group.changedAt, entries: member.applied };
}
