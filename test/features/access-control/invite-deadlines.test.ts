/** The countdown of invites on a host whose wall clock is wrong. */
import { expect, test } from 'vitest';
import { InviteDeadlines } from '../../../src/features/access-control/invite-deadlines.ts';
import { openTo } from '../../../src/features/access-control/invite-links.ts';
import type { HostId } from '../../../src/ids.ts';
import { PeopleTable } from '../../../src/features/access-control/people-table.ts';

test("only the leader's wall clock can expire an invite before its countdown does", () => {
  const invite = { ...openTo('invite', 'editor'), until: 2000 };
  const people = new PeopleTable();
  const at = { index: 1, time: 1000, wallTime: 1000 };
  people.enable({ people: [{ device: 'A' as HostId, role: 'owner' }], invites: [invite] }, at);
  const deadlines = new InviteDeadlines({ now: () => 0, wallTime: () => 9000 }, []);
  deadlines.update(people, at.time, false);
  expect(deadlines.hasExpired(invite.id)).toBe(false);
  deadlines.update(people, at.time, true);
  expect(deadlines.hasExpired(invite.id)).toBe(true);
});
