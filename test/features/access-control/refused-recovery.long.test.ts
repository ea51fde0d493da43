/** A recovery that the others reject: what each side shows, and how the rejected side goes back. */
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { GenerationChanges } from '../../../src/features/recovery/generation-changes.ts';
import { forceNewGeneration, leavingStoreBehind } from '../../../src/features/recovery/new-generation.ts';
import { GroupReplica } from '../../../src/host/group-replica.ts';
import { randomBytes } from '../../../src/identity/crypto.ts';
import { hostSigner, makeIdentity } from '../../../src/identity/host-keys.ts';
import { signGeneration } from '../../../src/identity/recovery-proof.ts';
import { statelessMachine } from '../../../src/machine/define/stateless-machine.ts';
import type { sayings } from './browsers.ts';
import { type Device, openClub } from './link-recovery-club.ts';
import {
  expectLines,
  gather,
  goBack,
  informed,
  lineOf,
  lostBy,
  needsInvite,
  recoverAlone,
  recoverAsFormerOwner,
  refused,
  type RefusedScene,
  type Restriction,
  saved,
  unresolved,
} from './refused-club.ts';

/** No split is shown, but nobody else has the restriction that this owner has made. */
const notInForce = { state: 'unsaved', text: 'Your change of access is not in force yet', buttons: [] };

const split = async (restriction: Restriction = 'editor'): Promise<RefusedScene> =>
  recoverAsFormerOwner(await gather(), restriction);

const roleOf = (user: Device, { group }: Device): string | undefined =>
  group.users.list.find(({ devices }) => devices.includes(user.database.host))?.role;

async function follow(device: Device, link?: string): Promise<void> {
  await device.open(link);
  await device.sees('apart');
}

async function newcomerOf({ club, ben }: RefusedScene): Promise<Device> {
  const eve = await club.device('Eve');
  await follow(eve, await club.outcome(ben.group.invites.create({ role: 'editor' })));
  return eve;
}

describe('M25 a former owner who has recovered', () => {
  test.each(['editor', 'reader'] as const)('is told, and goes back as %s with his work', async (role) => {
    const { club, ann, ben, cy } = await split(role);
    await ann.open();
    await cy.open();
    await expectLines(club, 3000, [ben, refused], [ann, informed], [cy, informed]);
    expect([ann.group.split, ben.group.split]).toEqual([null, { isSurvivor: false }]);
    await expect(ann.group.yieldToSurvivor()).rejects.toMatchObject({ code: 'NOT_RECOVERABLE' });
    await goBack(club, ben);
    await ben.sees('shared');
    expect(await lostBy(club, ben)).toEqual(['apart']);
    expect([ben.group.me?.role, ben.group.split, ben.texts]).toEqual([role, null, ['first', 'shared']]);
    await expectLines(club, 15_000, [ann, saved], [cy, saved]);
  });

  test('stays told after a reload, a further recovery and the departure of the others', async () => {
    const { club, ann, ben } = await split();
    await ann.open();
    await club.leave(ben);
    await expectLines(club, 0, [ann, informed]);
    await club.leave(ann);
    const record = (await ben.database.group(ben.group.id)) ?? expect.fail();
    await club.outcome(forceNewGeneration(ben.database, record, randomBytes));
    await ben.open();
    ben.group.dismissSplit();
    await expectLines(club, 60_000, [ben, refused]);
  });

  test('is no longer sent back to a side that the others have left for one that he rejects', async () => {
    const { club, ann, ben, cy } = await split();
    await club.outcome(ben.group.users.remove(ann.user));
    await cy.open();
    await expectLines(club, 3000, [ben, refused]);
    await club.leave(ben, cy);
    const record = (await ann.database.group(ann.group.id)) ?? expect.fail();
    await club.outcome(forceNewGeneration(ann.database, record, randomBytes));
    await ann.open();
    await ann.say('recovered');
    await cy.open();
    await cy.sees('recovered');
    await ben.open();
    await club.pass(15_000);
    expect([ben.group.split, ben.group.yieldState]).toEqual([null, 'possible']);
    await club.outcome(ben.group.yieldSide());
    await ben.sees('recovered');
  });

  test('sends his outbox once the others return, and can continue his own side until then', async () => {
    const { club, ann, ben } = await split();
    await ann.open();
    await club.leave(ann);
    await goBack(club, ben);
    expect([ben.texts, ben.group.status().cause?.kind]).toEqual([['first', 'apart'], 'stale-data']);
    await ben.recover();
    await ben.say('still apart');
    await expectLines(club, 3000, [ben, refused]);
    await goBack(club, ben);
    ben.group.propose('waiting', { timeoutMs: Infinity }).catch(() => undefined);
    await club.leave(ben);
    await ben.open();
    await ann.open();
    await ann.sees('waiting');
    expect(ann.texts).toEqual(['first', 'shared', 'waiting']);
    expect(await lostBy(club, ben)).toEqual(['apart', 'still apart']);
  });

  test.each(['removed', 'device removed'] as const)(
    'stays out if he goes back, and keeps his data (%s)',
    async (how) => {
      const { club, ann, ben } = await split(how);
      await ann.open();
      await expectLines(club, 3000, [ben, refused], [ann, saved]);
      await goBack(club, ben);
      for (let opening = 0; opening < 2; opening++) {
        await expectLines(club, 3000, [ben, needsInvite]);
        expect([ben.texts, roleOf(ben, ann)]).toEqual([['first', 'apart'], undefined]);
        await club.leave(ben);
        await ben.open();
      }
      await club.leave(ben);
      await ben.open(await club.outcome(ann.group.invites.create({ role: 'editor' })));
      await ben.sees('shared');
      expect([await lostBy(club, ben), roleOf(ben, ann)]).toEqual([['apart'], 'editor']);
    },
  );

  test('does not join again by the invite that he came with, if he has left on another device', async () => {
    const { club, ann, ben, cy, di } = await gather();
    const tablet = await club.device('Ben');
    await tablet.open(await club.outcome(ben.group.users.linkDevice()));
    await tablet.sees('first');
    await club.leave(ben, cy, di);
    await club.outcome(tablet.group.users.remove(ben.user).catch(() => undefined));
    await club.leave(tablet, ann);
    await recoverAlone(club, ben, 'apart');
    await ann.open();
    await expectLines(club, 3000, [ben, refused]);
    expect(ann.group.invites.list.length).toBeGreaterThan(0);
    await goBack(club, ben);
    await club.pass(10_000);
    expect(roleOf(ben, ann)).toBeUndefined();
    await expectLines(club, 0, [ben, needsInvite]);
  });

  test('goes back by a new invite that he has opened before, if he was removed', async () => {
    const { club, ann, ben } = await split('removed');
    await ann.open();
    await club.leave(ben);
    await ben.open(await club.outcome(ann.group.invites.create({ role: 'editor' })));
    await expectLines(club, 3000, [ben, refused]);
    await goBack(club, ben);
    await ben.sees('shared');
    expect([await lostBy(club, ben), roleOf(ben, ann)]).toEqual([['apart'], 'editor']);
  });

  test('is told by a member without a quorum, although he was removed', async () => {
    const { club, ben, cy } = await split('removed');
    await cy.open();
    await expectLines(club, 3000, [ben, refused]);
  });

  test('is told by a server', async () => {
    const scene = await gather();
    const { club, ann, ben } = scene;
    const { database } = await club.device('Server');
    const server = club.hostOn(database, database.host, {});
    const link = await club.outcome(ann.group.invites.create({ role: 'server' }));
    const logOnly = statelessMachine as unknown as typeof sayings;
    const first = await club.opened(server.join(logOnly, link));
    ann.group.on('stopped', () => first.close());
    await recoverAsFormerOwner(scene, 'editor');
    const hosted = await club.opened(server.join(logOnly, link));
    await expectLines(club, 3000, [ben, refused]);
    expect(hosted.status().problem).not.toContain('separate');
  });

  test('stops in a tab that has missed the yield of another, when they meet', async () => {
    const { club, ben } = await split();
    const { group, database } = ben;
    const record = (await database.group(group.id)) ?? expect.fail();
    await database.updateGroup(group.id, { ...leavingStoreBehind(record, []), isCopy: true });
    await ben.openTab(1);
    await club.pass(3000);
    expect(group.status().stopped?.code).toBe('RECOVERED');
  });

  test('yields in every tab of his browser, and every tab of either side is told', async () => {
    const { club, ann, ben } = await split();
    const tabs = [await ben.openTab(1), await ben.openTab(2)] as const;
    await club.pass(3000);
    await ann.open();
    const ofAnn = await ann.openTab(1);
    await expectLines(club, 3000, [tabs[0], refused], [tabs[1], refused], [ofAnn, informed]);
    await goBack(club, ben);
    await ben.sees('shared');
    await expectLines(club, 3000, [ofAnn, saved]);
    expect(tabs.map((tab) => tab.status().stopped?.code)).toEqual(['RECOVERED', 'RECOVERED']);
  });
});

test('P49 the browser of an ended link is told, and so is the member whose data it has continued', async () => {
  const { club, ann, ben, di, phone, link } = await openClub();
  await club.leave(di);
  await ann.createLink();
  await ann.say('shared');
  await club.leave(ben, ann);
  await di.open();
  await phone.open(link);
  await phone.say('apart');
  await di.sees('apart');
  await ann.open();
  await expectLines(club, 3000, [phone, refused], [di, refused], [ann, informed]);
  for (const device of [di, phone]) await goBack(club, device);
  await di.sees('shared');
  await club.until(() => phone.group.yieldState === 'needs-invite', 'the denial', 20);
  expect([phone.texts, roleOf(phone, ann)]).toEqual([['first', 'apart'], undefined]);
  await expectLines(club, 15_000, [ann, informed], [phone, needsInvite]);
});

describe('M26 those who have followed a rejected recovery', () => {
  test('hear of it from their own side, remember it, and go back without following it again', async () => {
    const scene = await split();
    const { club, ann, ben, cy, di } = scene;
    const reader = await club.device('Reader');
    await follow(reader, await club.outcome(ben.group.invites.create({ role: 'reader' })));
    await ann.open();
    await club.leave(ann);
    await follow(di);
    await expectLines(club, 3000, [di, refused], [reader, refused]);
    await club.leave(ben, di, reader);
    await di.open();
    expect(di.group.split).toEqual({ isSurvivor: false });

    await cy.open();
    await goBack(club, di);
    await club.leave(cy, di);
    await ben.open();
    await di.open();
    await club.pass(40_000);
    expect(di.group.status().cause?.kind).toBe('stale-data');
    await ann.open();
    await di.sees('shared');
    await di.say('back');
    await expectLines(club, 0, [ben, refused]);
    expect(ann.texts).toEqual(['first', 'shared', 'back']);
  });

  test('go back by their invite if it is one of the shared history', async () => {
    const { club, ann, ben } = await split();
    const eve = await club.device('Eve');
    await follow(eve, ann.group.invite);
    await ann.open();
    await expectLines(club, 3000, [eve, refused]);
    await club.leave(ben);
    await goBack(club, eve);
    await eve.sees('shared');
  });

  test('are told by the others if those have never admitted them, and then need an invite', async () => {
    const scene = await split();
    const { club, ann, ben } = scene;
    const eve = await newcomerOf(scene);
    await eve.say('by Eve');
    await club.leave(ben, eve);
    await ann.open();
    await eve.open();
    await expectLines(club, 3000, [ann, informed]);
    expect(eve.group.split).toEqual({ isSurvivor: false });
    await goBack(club, eve);
    await club.until(() => eve.group.yieldState === 'needs-invite', 'the denial', 20);
    expect(roleOf(eve, ann)).toBeUndefined();
    await club.leave(eve);
    await eve.open(ann.group.invite);
    await eve.sees('shared');
    // Eve has joined after 'apart', and has only its effect.
    expect(await lostBy(club, eve)).toEqual(['by Eve']);
  });

  test('hear of a split in which both sides have recovered', async () => {
    const { club, ann, ben, cy, di } = await gather();
    await club.outcome(ann.group.users.setRole(cy.user, 'owner'));
    const followers = [di, await club.device('Eve')] as const;
    await followers[1].open(ann.group.invite);
    await club.leave(ben, cy, ...followers, ann);
    for (const [place, owner] of [ben, cy].entries()) {
      await recoverAlone(club, owner, 'apart');
      await follow(followers[place] ?? expect.fail());
      await club.leave(owner, followers[place] ?? expect.fail());
    }
    await ben.open();
    await cy.open();
    await club.pass(3000);
    const [loser, survivor, follower] = ben.group.split?.isSurvivor ? [cy, ben, followers[1]] : [ben, cy, di];
    await club.leave(survivor);
    await follower.open();
    await expectLines(club, 3000, [loser, refused], [follower, refused]);
  });

  test('follow it again after yielding, if the others have joined it', async () => {
    const { club, ann, ben, di } = await split();
    await follow(di);
    await ann.open();
    await club.pass(3000);
    await club.leave(ann);
    await goBack(club, di);
    await club.leave(ben, di);
    await ann.open();
    await club.outcome(ann.group.users.setRole(ben.user, 'owner'));
    await ben.open();
    await ann.sees('apart');
    await di.open();
    await club.until(() => di.group.yieldState === null, 'the end of the yield', 20);
    await club.pass(1000);
    await di.say('together');
    await ben.sees('together');
  });

  test('are no longer told once the others have joined their side, even by a member who has missed that', async () => {
    const { club, ann, ben, di } = await split();
    await follow(di);
    await ann.open();
    await club.leave(di);
    await club.outcome(ann.group.users.setRole(ben.user, 'owner'));
    await ann.sees('apart');
    await club.leave(ann);
    await di.open();
    await club.pass(3000);
    expect([ben.group.split, di.group.split]).toEqual([null, null]);
  });
});

describe('P56 a rejected side', () => {
  test.each(['removed', 'reader'] as const)('takes none of its restrictions along (%s)', async (restriction) => {
    const scene = await gather();
    const { club, ann, ben, cy, di } = scene;
    await club.outcome(ann.group.users.setRole(di.user, 'owner'));
    await recoverAsFormerOwner(scene, 'editor');
    await follow(di);
    const { users } = ben.group;
    await club.outcome(restriction === 'removed' ? users.remove(ann.user) : users.setRole(ann.user, restriction));
    for (let count = 0; count < 20; count++) await ben.say('longer');
    await cy.open();
    await club.leave(ben, cy);
    await ann.open();
    await goBack(club, di);
    await di.sees('shared');
    await di.say('back');
    await club.pass(5000);
    expect(roleOf(ann, ann)).toBe('owner');
  });

  test('follows a later recovery by an owner whom only it has demoted, and repeats nothing there', async () => {
    const scene = await gather();
    const { club, ann, ben, cy, di } = scene;
    await club.outcome(ann.group.users.setRole(di.user, 'owner'));
    await recoverAsFormerOwner(scene, 'editor');
    await follow(di);
    await club.outcome(ben.group.users.setRole(ann.user, 'editor'));
    await cy.open();
    await club.leave(ben, cy);
    await goBack(club, di);
    const record = (await ann.database.group(ann.group.id)) ?? expect.fail();
    await club.outcome(forceNewGeneration(ann.database, record, randomBytes));
    await ann.open();
    await di.sees('shared');
    await club.pass(5000);
    expect(roleOf(ann, ann)).toBe('owner');
  });

  test.each(['browser', 'previous'] as const)('stops nobody whom it has removed (%s)', async (platform) => {
    const { club, ann, ben, cy } = await recoverAsFormerOwner(await gather('browser', platform), 'editor');
    await club.outcome(ben.group.users.remove(cy.user));
    await cy.open();
    await club.pass(15_000);
    expect(cy.group.status().stopped).toBeNull();
    await ann.open();
    await cy.say('unharmed');
  });

  test("does not turn away the others' newcomer", async () => {
    const { club, ann } = await split();
    await ann.open();
    const link = await club.outcome(ann.group.invites.create({ role: 'editor' }));
    await club.leave(ann);
    const eve = await club.device('Eve');
    const joining = eve.start(link);
    await club.pass(15_000);
    await ann.open();
    await club.outcome(joining, 20);
    await eve.sees('shared');
  });
});

describe('P56 a rejection', () => {
  test.each(['reader', 'editor'] as const)(
    'by a user whom this side has demoted shows until it is dismissed, and asks nobody to yield (%s)',
    async (role) => {
      const { club, ann, ben } = await split();
      await club.outcome(ben.group.users.setRole(ann.user, role));
      await ann.open();
      await expectLines(club, 3000, [ben, unresolved]);
      await expect(ben.group.yieldToSurvivor()).rejects.toMatchObject({ code: 'NOT_RECOVERABLE' });
      await club.leave(ann);
      await expectLines(club, 0, [ben, unresolved]);
      ben.group.dismissSplit();
      await expectLines(club, 0, [ben, notInForce]);
      expect((await ben.database.group(ben.group.id))?.rivals ?? []).toEqual([]);
    },
  );

  test('by a user who has always been a reader asks nobody to yield', async () => {
    const scene = await gather();
    const { club, ann, ben } = scene;
    const reader = await club.device('Reader');
    await reader.open(ann.group.readOnlyInvite);
    await reader.sees('first');
    ann.group.on('stopped', () => reader.close());
    await recoverAsFormerOwner(scene, 'removed');
    await reader.open();
    await expectLines(club, 3000, [ben, unresolved]);
    ben.group.dismissSplit();
    await expectLines(club, 0, [ben, saved]);
  });

  test.each([
    ['an editor', false, refused],
    ['a demoted owner', true, saved],
  ] as const)('in a report by %s', async (_, isDemoted, line) => {
    const { club, ann, ben, cy, di } = await gather();
    await club.leave(ben, cy, di, ann);
    await recoverAlone(club, ben, 'apart');
    await follow(ann);
    await follow(di);
    await club.outcome(ben.group.users.setRole(ann.user, 'editor'));
    await club.pass(3000);
    const [{ id } = expect.fail()] = (await ben.database.group(ben.group.id))?.generation ?? [];
    const rival = { host: cy.database.host, generation: [], isFixed: true, rejected: id };
    const replica = (isDemoted ? ann : di).group.control.replica();
    const { member, connections } = replica instanceof GroupReplica ? replica : expect.fail();
    for (const { link, admission } of connections.links) {
      const route = { from: member.id, to: admission.member };
      connections.links.sendOver(link, { kind: 'SplitReport', ...route, rival, seen: 'unresolved' }, 'control');
    }
    await expectLines(club, 1000, [ben, line]);
  });

  test('in a report by a demoted owner who leads is shown to a reader, who is not asked to yield', async () => {
    const { club, ann, ben, cy, di } = await gather();
    await club.outcome(ben.group.users.setRole(ann.user, 'editor'));
    await club.outcome(ben.group.users.setRole(di.user, 'reader'));
    await club.pass(3000);
    expect(di.group.status().member.leader).toBe(ann.group.memberId);
    const rival = { host: cy.database.host, generation: [], isFixed: true };
    const replica = ann.group.control.replica();
    const { member, connections } = replica instanceof GroupReplica ? replica : expect.fail();
    for (const { link, admission } of connections.links) {
      const route = { from: member.id, to: admission.member };
      connections.links.sendOver(link, { kind: 'SplitReport', ...route, rival, seen: 'unresolved' }, 'control');
    }
    await expectLines(club, 1000, [di, { ...unresolved, buttons: ['Dismiss'] }]);
  });

  test('asks nobody to yield once its author is removed, and she cannot undo its dismissal', async () => {
    const { club, ann, ben } = await split();
    await ann.open();
    await expectLines(club, 3000, [ben, refused]);
    await club.outcome(ben.group.users.remove(ann.user));
    await expectLines(club, 3000, [ben, unresolved]);
    ben.group.dismissSplit();
    await club.leave(ben);
    await ben.open();
    await expectLines(club, 15_000, [ben, notInForce]);
  });

  test('by both sides is shown on both, and neither is asked to yield', async () => {
    const { club, ann, ben, cy, di } = await gather();
    await club.outcome(ann.group.users.setRole(cy.user, 'owner'));
    await club.leave(ben, cy, di, ann);
    for (const [owner, other] of [[ben, cy] as const, [cy, ben] as const]) {
      await recoverAlone(club, owner, 'apart');
      await club.outcome(owner.group.users.setRole(other.user, 'reader'));
      await follow(owner === ben ? di : ann);
      await club.leave(owner, di, ann);
    }
    for (const device of [ben, cy, di]) await device.open();
    await expectLines(club, 3000, [ben, unresolved], [cy, unresolved]);
    expect(di.group.split).toBeNull();
  });

  test('is not sent by a member who has only missed that the owner was promoted again', async () => {
    const { club, ann, ben, cy, di } = await gather();
    const { users } = ann.group;
    await club.outcome(users.setRole(ben.user, 'editor'));
    await club.leave(cy, di);
    await club.outcome(users.setRole(ben.user, 'owner'));
    await club.leave(ben, ann);
    await recoverAlone(club, ben, 'rightful');
    await cy.open();
    await expectLines(club, 15_000, [ben, unresolved]);
    expect(lineOf(cy.group).text).toContain('do not reach it');
    expect(cy.group.yieldState).toBe('possible');
    await club.outcome(cy.group.yieldSide());
    await cy.sees('rightful');
    await expectLines(club, 3000, [ben, saved]);
  });

  test('is not inferred from the removal of a browser that has followed a rightful recovery', async () => {
    const { club, ann, ben, cy, di } = await gather();
    await club.leave(ben, cy, di);
    await club.outcome(ann.group.users.remove(di.user));
    await club.leave(ann);
    await recoverAlone(club, ben, 'apart');
    await follow(di);
    await club.leave(ben, di);
    await ann.open();
    await di.open();
    await club.pass(15_000);
    expect(di.group.split).toBeNull();
  });
});

describe('P55 a side that is online', () => {
  test('can be dismissed, and ends when its user is removed', async () => {
    const { club, ann, ben, cy } = await split();
    await ann.open();
    await cy.open();
    await expectLines(club, 3000, [cy, informed]);
    expect(ann.group.status().problem).toContain('may not know of this one');
    expect(ann.group.status()).not.toHaveProperty('separateSide');
    cy.group.dismissSplit();
    await expectLines(club, 40_000, [cy, saved], [ann, informed]);
    await club.outcome(ann.group.users.remove(ben.user));
    await expectLines(club, 0, [ann, saved]);
  });

  test('is ignored if only a removed user is on it', async () => {
    const { club, ann, ben, di } = await split();
    await follow(di);
    await club.leave(ben);
    await ann.open();
    await expectLines(club, 3000, [ann, informed]);
    await club.outcome(ann.group.users.remove(di.user));
    await expectLines(club, 0, [ann, saved]);
  });

  test('is still shown when the member who has reported it is gone', async () => {
    const { club, ann, ben, cy } = await split();
    await ann.open();
    await cy.open();
    await expectLines(club, 3000, [cy, informed]);
    await club.leave(ann, ben);
    expect(cy.group.status().problem).toContain('separate');
  });

  test.each([0, 1_000_000])('is ignored if only a stranger vouches for it (%i further terms)', async (further) => {
    const scene = await split();
    const { club, ann, ben } = scene;
    const eve = await newcomerOf(scene);
    await club.leave(ben, eve);
    const { id } = eve.group;
    const [recovery = expect.fail()] = (await eve.database.group(id))?.generation ?? [];
    const signer = await hostSigner(await makeIdentity());
    const claimed = { ...recovery, term: recovery.term + further };
    await eve.database.updateGroup(id, { generation: await signGeneration(signer, id, [], claimed) });
    await ann.open();
    await eve.open();
    await expectLines(club, 15_000, [ann, saved]);
  });

  test('is not a newcomer that cannot connect yet', async () => {
    const { club, ann, ben, cy, di } = await gather();
    await club.leave(ben, cy, di, ann);
    await recoverAlone(club, ben, 'apart');
    const link = await club.outcome(ben.group.invites.create({ role: 'editor' }));
    const eve = await club.device('Eve');
    // Her browser is admitted, but no link tells it the generation.
    const meeting = vi.spyOn(GenerationChanges.prototype, 'onOtherGeneration').mockResolvedValue(false);
    onTestFinished(() => meeting.mockRestore());
    eve.start(link).catch(() => undefined);
    await expectLines(club, 15_000, [ben, saved]);
    expect(roleOf(eve, ben)).toBe('editor');
  });

  test('is shown on both sides of a rightful recovery whose members do not know each other', async () => {
    const scene = await gather();
    const { club, ann, ben, cy, di } = scene;
    await club.leave(ben, cy, di, ann);
    await recoverAlone(club, ben, 'apart');
    const eve = await newcomerOf(scene);
    await club.outcome(ben.group.members.promote(eve.group.memberId));
    await club.outcome(ben.group.members.demote(ben.group.memberId));
    await club.leave(ben);
    await ann.open();
    await expectLines(club, 5000, [ann, saved], [eve, saved]);
    await expectLines(club, 10_000, [ann, unresolved], [eve, unresolved]);
    await club.leave(eve);
    await ben.open();
    await eve.open();
    await ann.sees('apart');
    await expectLines(club, 15_000, [ann, saved], [eve, saved]);
  });
});

test('P49 a member with newer data follows a recovery by personal link after 48 earlier ones', async () => {
  const { club, ann, ben, di, phone, link } = await openClub();
  await club.leave(ben, di, ann);
  for (let count = 0; count < 48; count++) {
    const record = (await ann.database.group(ann.group.id)) ?? expect.fail();
    await club.outcome(forceNewGeneration(ann.database, record, randomBytes));
  }
  for (const device of [ann, ben, di]) await device.open();
  await ann.say('recovered often');
  for (const device of [ben, di]) await device.sees('recovered often');
  await club.leave(di);
  await club.outcome(ann.group.users.remove(di.user));
  await club.leave(ben, ann);
  await di.open();
  await phone.open(link);
  await phone.say('by link');
  await club.leave(di);
  await ben.open();
  await ben.sees('by link');
});

describe('beside the previous release', () => {
  test.each(['editor', 'reader', 'removed'] as const)('a former owner is told, and goes back (%s)', async (how) => {
    const { club, ann, ben } = await recoverAsFormerOwner(await gather('previous'), how);
    await ann.open();
    await expectLines(club, 40_000, [ben, refused]);
    await goBack(club, ben);
    await club.pass(10_000);
    expect(ben.texts).toEqual(['first', how === 'removed' ? 'apart' : 'shared']);
    expect([ann.texts, roleOf(ben, ann)]).toEqual([['first', 'shared'], how === 'removed' ? undefined : how]);
  });

  test('the others are told of its rejected recovery, and it of theirs', async () => {
    const { club, ann, ben } = await recoverAsFormerOwner(await gather('browser', 'previous'), 'editor');
    await ann.open();
    await expectLines(club, 3000, [ann, informed]);
    expect(ben.conflicts).toEqual(['RECOVERED_TWICE']);
    await club.leave(ben);
    ben.platform = 'browser';
    await ben.open();
    await expectLines(club, 3000, [ben, refused]);
  });

  test('it opens the store of a browser that has been told, or has yielded', async () => {
    const scene = await gather();
    const { club, ann, ben } = await recoverAsFormerOwner(scene, 'editor');
    await ann.open();
    await club.leave(ann, ben);
    ben.platform = 'previous';
    await ben.open();
    await ben.say('on the old release');
    expect(ben.group.split).toEqual({ isSurvivor: false });
    await club.leave(ben);
    ben.platform = 'browser';
    await ben.open();
    await goBack(club, ben);
    await club.leave(ben);
    ben.platform = 'previous';
    await ben.open();
    await ann.open();
    await ben.sees('shared');
    expect(await lostBy(club, ben)).toEqual(['apart', 'on the old release']);
  });
});
