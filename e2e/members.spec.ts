/** Changes of membership in real tabs: learners, readers, promotions, removals and bans. */
import { deriveCredentials } from '../src/identity/derived-keys.ts';
import { decodeInvite } from '../src/identity/invite.ts';
import { hostOf } from '../src/ids.ts';
import type { NodeId } from '../src/index.ts';
import type { SessionId } from '../src/machine/log/log-command.ts';
import { expect, test } from './fixtures.ts';
import { type Intruder, intrude, newSigner } from './intruder.ts';
import type { ListMember } from './library.ts';
import { list } from './machine.ts';
import type { Flotilla, Options } from './pages/offer.ts';

declare const flotilla: Flotilla;
declare const options: Options;

const idOf = async (member: ListMember): Promise<NodeId> => (await member.status()).member.id;

const kindIn = async (member: ListMember, id: NodeId) =>
  (await member.status()).member.members.find((one) => one.id === id)?.kind;

/** Waits until each of `members` lists the member `id` with this kind. `undefined` means not listed. */
async function isSeenAs(members: readonly ListMember[], id: NodeId, kind: string | undefined): Promise<void> {
  for (const member of members) await expect.poll(() => kindIn(member, id)).toBe(kind);
}

const isTold = (member: ListMember, code: string): Promise<void> =>
  expect.poll(() => member.status()).toMatchObject({ phase: 'stopped', stopped: { code, outcome: 'not-done' } });

const ban = (by: ListMember, id: NodeId): Promise<void> =>
  by.evaluate((group, banned) => group.members.remove(banned, { ban: true }), id);

/** Joins again from the same page without waiting for admission. A refusal appears in the group's status. */
const join = (member: ListMember): Promise<void> =>
  member.evaluate(async ({ invite }) => {
    await flotilla.joinGroup({ ...options, invite, immediate: true });
  });

async function joinAsNew(member: ListMember): Promise<void> {
  await member.evaluate((group) => {
    group.close();
    return flotilla.forgetGroup(group.id);
  });
  await join(member);
}

test('a fourth tab joins as a learner and is promoted when the creator is removed, which stops with REMOVED @long', async ({
  cluster,
  lists,
}) => {
  const group = await cluster({ members: 3, ...lists() });
  const [founder, second, third] = group.members;
  expect(await founder.propose('before')).toBe(1);

  const fourth = await group.join();
  const newcomer = await idOf(fourth);
  await isSeenAs(group.members, newcomer, 'learner');
  await expect.poll(() => fourth.state()).toEqual(['before']);
  expect(await second.propose('meanwhile')).toBe(2);
  await expect.poll(() => fourth.state()).toEqual(['before', 'meanwhile']);
  expect(await fourth.propose('mine')).toBe(3);

  const founding = await idOf(founder);
  await fourth.remove(founder);
  await isTold(founder, 'REMOVED');
  const others = [second, third, fourth];
  await isSeenAs(others, founding, undefined);
  await isSeenAs(others, newcomer, 'voter');
  await group.untilLeader(others);
  expect(await fourth.propose('after')).toBe(4);
  for (const member of others) {
    await expect.poll(() => member.state()).toEqual(['before', 'meanwhile', 'mine', 'after']);
  }

  await founder.reload();
  expect(await idOf(founder)).toBe(founding);
  await isTold(founder, 'REMOVED');
  await expect(founder.propose('too late')).rejects.toMatchObject({ code: 'REMOVED', outcome: 'not-done' });

  await joinAsNew(founder);
  const again = await idOf(founder);
  expect(again).not.toBe(founding);
  expect(hostOf(again)).toBe(hostOf(founding));
  await isSeenAs(group.members, again, 'learner');
  await expect.poll(() => founder.state()).toEqual(['before', 'meanwhile', 'mine', 'after']);
});

test('a member can be removed while offline, banned and unbanned, and a reader can gain write access @long', async ({
  cluster,
  lists,
}) => {
  const group = await cluster({ members: 3, ...lists() });
  const [first, second, third] = group.members;

  await test.step('a member that was removed while offline stops with REMOVED when it reconnects', async () => {
    const away = await idOf(third);
    await third.page.goto('about:blank');
    await first.remove(third);
    await isSeenAs([first, second], away, undefined);
    await third.reload();
    expect(await idOf(third)).toBe(away);
    await isTold(third, 'REMOVED');
    await joinAsNew(third);
    await isSeenAs(group.members, await idOf(third), 'voter');
  });

  await test.step('a banned host that comes back as a new member is refused, until the ban is lifted', async () => {
    const banned = await idOf(third);
    await ban(first, banned);
    await isTold(third, 'BANNED');
    await third.reload();
    await isTold(third, 'BANNED');

    await joinAsNew(third);
    const again = await idOf(third);
    expect(again).not.toBe(banned);
    expect(hostOf(again)).toBe(hostOf(banned));
    await isTold(third, 'BANNED');
    expect(await kindIn(second, again)).toBeUndefined();
    expect(await second.propose('still here')).toBe(1);

    await second.evaluate((of, id) => of.members.unban(id), banned);
    await join(third);
    // With two other voters in the group, the autopilot promotes the new member.
    await isSeenAs(group.members, await idOf(third), 'voter');
  });

  await test.step('a tab with a read-only invite becomes a reader that gets the log, and whose commands are refused', async () => {
    const reader = await group.join({ invite: await first.evaluate((of) => of.readOnlyInvite) });
    const id = await idOf(reader);
    await isSeenAs(group.members, id, 'reader');
    expect(await second.propose('seen')).toBe(2);
    await expect.poll(() => reader.state()).toEqual(['still here', 'seen']);
    const refused = { code: 'READ_ONLY', outcome: 'not-done' };
    await expect(reader.propose('not mine to say')).rejects.toMatchObject(refused);
    await expect(reader.promote(reader)).rejects.toMatchObject(refused);
    await expect(second.promote(reader)).rejects.toMatchObject(refused);

    // The reader gains full access once a leader has seen its full invite.
    reader.entry = {};
    await reader.reload();
    expect(await idOf(reader)).toBe(id);
    await isSeenAs(group.members, id, 'learner');
    await reader.promote(reader);
    expect(await reader.propose('mine')).toBe(3);
  });
});

// All attacks run against one group, because each must leave it working.
test('a group refuses removed members, banned keys, and commands from readers @long', async ({ cluster, lists }) => {
  const { members } = await cluster({ members: 3, ...lists() });
  const [first] = members;
  const { invite, readOnlyInvite } = await first.evaluate((of) => ({
    invite: of.invite,
    readOnlyInvite: of.readOnlyInvite,
  }));
  const { group, access, signaling } = decodeInvite(invite);
  const signalingUrl = signaling ?? '';
  const intruders: Intruder[] = [];

  const attack = (by: string, action: () => Promise<void>): Promise<void> =>
    test.step(by, async () => {
      try {
        await action();
      } finally {
        for (const intruder of intruders.splice(0)) intruder.close();
      }
    });

  /** Connects an attacker with valid credentials, and waits until it has `links` open links. */
  async function enter(init: Parameters<typeof intrude>[0], links = 3): Promise<Intruder> {
    const intruder = await intrude(init);
    intruders.push(intruder);
    await expect.poll(() => intruder.links.length).toBe(links);
    return intruder;
  }

  const joined = ({ member }: Intruder) => ({ kind: 'Join', member, machine: list.name }) as const;
  const told = ({ refusals }: Intruder) => refusals.filter(({ by }) => by === 'them').map(({ reason }) => reason);

  async function allRefused(reason: string): Promise<void> {
    for (const member of members) {
      const refusals = async () => (await member.evaluate((of) => of.diagnose())).refusals;
      await expect.poll(async () => (await refusals()).map((refusal) => refusal.reason)).toContain(reason);
    }
  }

  await attack('a removed member, while its host may join as a new one', async () => {
    const init = { signalingUrl, credentials: await deriveCredentials(group, access), signer: await newSigner() };
    const member = `${init.signer.id}.OOOOOOOOOOO` as NodeId;
    const intruder = await enter({ ...init, member: () => member });
    intruder.send(joined(intruder));
    await isSeenAs(members, member, 'learner');
    await first.evaluate((of, id) => of.members.remove(id), member);
    await expect.poll(() => told(intruder)).toEqual(Array(3).fill('removed-incarnation'));
    intruder.close();

    const again = await enter({ ...init, member: () => member }, 0);
    await expect.poll(() => new Set(told(again)).size).toBe(1);
    expect(told(again)[0]).toBe('removed-incarnation');
    await allRefused('removed-incarnation');
    expect(again.links).toEqual([]);
    again.close();

    const other = await enter(init);
    other.send(joined(other));
    await isSeenAs(members, other.member, 'learner');
    expect(await first.propose('still here')).toBe(1);
  });

  await attack('a banned key, under any member id', async () => {
    const init = { signalingUrl, credentials: await deriveCredentials(group, access), signer: await newSigner() };
    const intruder = await enter(init);
    intruder.send(joined(intruder));
    await isSeenAs(members, intruder.member, 'learner');
    await ban(first, intruder.member);
    await expect.poll(() => told(intruder)).toEqual(Array(3).fill('banned-key'));
    intruder.close();

    const again = await enter({ ...init, member: ({ id }) => `${id}.NNNNNNNNNNN` as NodeId }, 0);
    await allRefused('banned-key');
    await expect.poll(() => told(again)).toContain('banned-key');
    expect(again.links).toEqual([]);
    for (const member of members) expect(await kindIn(member, again.member)).toBeUndefined();
    expect(await first.propose('still here')).toBe(2);
  });

  await attack('the commands and the promotion of a reader', async () => {
    const reading = decodeInvite(readOnlyInvite);
    const intruder = await enter({ signalingUrl, credentials: await deriveCredentials(group, reading.access) });
    const { member: from } = intruder;
    intruder.send(joined(intruder));
    await isSeenAs(members, from, 'reader');
    const promotion = first.evaluate((of, id) => of.members.promote(id), from);
    await expect(promotion).rejects.toMatchObject({ code: 'READ_ONLY', outcome: 'not-done' });
    for (const link of intruder.links) {
      const to = link.admissionTo(group)?.member ?? from;
      const session = 'AAAAAAAAAAAAAAAAAAAAAA' as SessionId;
      const payloads = [Uint8Array.of(1)];
      intruder.send({ kind: 'Propose', from, to, proposer: from, session, sequence: 1, known: 0, payloads });
    }
    await expect.poll(() => told(intruder)).toEqual(Array(3).fill('read-only'));
    expect(await first.propose('still here')).toBe(3);
    for (const member of members) await expect.poll(() => member.state()).toEqual(Array(3).fill('still here'));
  });
});
