/** An owner who has lost her browser recovers the group by her personal link, possibly from a stale member. */
import { describe, expect, test, vi } from 'vitest';
import { type Device, openClub, type Scene } from './link-recovery-club.ts';

const namesAt = ({ group }: Device): readonly string[] => group.users.list.map(({ name }) => name);
const sourcesAt = ({ questions }: Device): readonly unknown[] => questions.map(({ source }) => source?.name);
const isConnected = (one: Device, other: Device): boolean =>
  one.group.status().member.members.some(({ id, connected }) => connected && id === other.group.memberId);

/** Di misses `change` and a command. Ann then loses her browser, and only Di comes online. */
async function leaveDiBehind({ club, ann, ben, di }: Scene, change: () => Promise<unknown>): Promise<void> {
  await club.leave(di);
  await club.outcome(change());
  await ann.say('later');
  await club.leave(ben, ann);
  await di.open();
}

async function recoverFromDi(scene: Scene, change: () => Promise<unknown>): Promise<void> {
  await leaveDiBehind(scene, change);
  await scene.phone.open(scene.link);
  await scene.phone.say('recovered');
  await scene.di.sees('recovered');
}

const removeDi =
  ({ ann, di }: Scene) =>
  () =>
    ann.group.users.remove(di.user);

/** Cuts Ann off when Ben has stored `change`, but does not know that it is committed. Only Ben stays online. */
async function loseAnnDuring({ club, ann, ben, di }: Scene, change: () => Promise<unknown>): Promise<void> {
  // Otherwise Ben would commit the change as soon as he has stored it.
  ben.close();
  ben.earlyCommit = false;
  await ben.open();
  for (const { group } of [ben, di]) await club.outcome(ann.group.members.promote(group.memberId));
  await club.leave(di);
  club.delayMs = 20;
  await club.outcome(change(), 1);
  const { commit, lastIndex } = ben.group.status().member;
  expect(commit).toBeLessThan(lastIndex);
  ben.close();
  ann.close();
  club.delayMs = 1;
  await club.pass(1000);
  await ben.open();
}

describe('P48 the recovery', () => {
  test.each(['browser', 'previous'] as const)(
    "keeps a command beyond the source's commit index (%s)",
    async (platform) => {
      const scene = await openClub(platform);
      const { ann, ben, di, phone, link } = scene;
      await loseAnnDuring(scene, () => ann.group.propose('last'));
      await phone.open(link);
      await phone.say('recovered');
      expect(phone.group.me).toMatchObject({ id: ann.user, role: 'owner', device: phone.database.host });
      await di.open();
      for (const editor of [ben, di]) await editor.sees('recovered');
      expect(di.texts).toEqual(['first', 'last', 'recovered']);
      expect([...ben.conflicts, ...di.conflicts]).toEqual([]);
    },
  );

  test('is not offered to an owner whose demotion is beyond the commit index', async () => {
    const scene = await openClub();
    const { club, ann, ben, phone, link } = scene;
    await club.outcome(ann.group.users.setRole(ben.user, 'owner'));
    await loseAnnDuring(scene, () => ann.group.users.setRole(ann.user, 'editor'));
    void phone.start(link);
    await club.pass(30_000);
    expect(phone.questions).toEqual([]);
    expect(await phone.database.groups()).toEqual([]);
  });

  test.each([false, true])(
    'names its source, and asks again if newer data arrives (snapshot: %s)',
    async (hasSnapshot) => {
      const scene = await openClub();
      const { club, ben, phone, link } = scene;
      await leaveDiBehind(scene, async () => {
        await removeDi(scene)();
        if (hasSnapshot) await ben.group.barrier().then(() => ben.group.snapshot());
      });
      const { promise: confirmed, resolve: confirm } = Promise.withResolvers<boolean>();
      phone.answer = ({ source }) => source?.name !== 'Di' || confirmed;
      const opening = phone.start(link);
      await club.until(() => phone.questions.length > 0, 'the question', 20);
      expect(phone.questions[0]?.paragraphs.join(' ')).toMatch(
        /for Ann's.*from Di's.*can be lost.*removed.*can return/,
      );
      await ben.open();
      await club.pass(3000);
      confirm(true);
      await club.outcome(opening, 20);
      await phone.sees('later');
      expect(sourcesAt(phone)).toEqual(['Di', 'Ben']);
      expect(namesAt(phone)).toEqual(['Ann', 'Ben']);
    },
  );

  test.each([1, 2, 3, 4])('adds one device if the tab dies at step %i of storing its record', async (fatal) => {
    const { club, ann, ben, di, phone, link } = await openClub();
    await club.leave(di, ann);
    let steps = 0;
    const step = (): Promise<void> => (++steps === fatal ? new Promise(() => undefined) : Promise.resolve());
    for (const method of ['addGroup', 'updateGroup'] as const) {
      const write = phone.database[method].bind(phone.database) as (...values: unknown[]) => Promise<never>;
      vi.spyOn(phone.database, method).mockImplementation(async (...values: unknown[]) => {
        await step();
        return write(...values).finally(step);
      });
    }
    phone.start(link).catch(() => undefined);
    await club.until(() => steps >= fatal, 'the write', 20);
    phone.crash();
    await phone.open(link);
    await phone.say('recovered');
    await ben.sees('recovered');
    expect(ben.texts).toEqual(['first', 'recovered']);
    expect(ben.group.users.list[0]?.devices).toHaveLength(3);
  });
});

describe('P49 a member with newer data', () => {
  test.each(['replaced', 'demoted'] as const)(
    'refuses the link of an owner that was %s, and both are told',
    async (how) => {
      const scene = await openClub();
      const { club, ann, ben, phone } = scene;
      await club.outcome(ann.group.users.setRole(ben.user, 'owner'));
      await recoverFromDi(scene, () =>
        how === 'replaced' ? ann.createLink() : ann.group.users.setRole(ann.user, 'editor'),
      );
      await club.leave(scene.di);
      await ben.open();
      await club.pass(15_000);
      expect([ben.conflicts, phone.conflicts]).toEqual([['RECOVERED_TWICE'], ['RECOVERED_TWICE']]);
      expect(ben.group.status().problem).toContain('separate version');
      expect(ben.texts).toEqual(['first', 'later']);
    },
  );

  test('is told by a browser that only repeats the signature, and follows the recovering one', async () => {
    const scene = await openClub();
    const { club, ben, di, phone } = scene;
    await recoverFromDi(scene, removeDi(scene));
    const eve = await club.device('Eve');
    await eve.open(await club.outcome(phone.group.invites.create()));
    await eve.sees('recovered');
    await club.leave(di, phone);
    await ben.open();
    await club.pass(15_000);
    expect(ben.conflicts).toEqual(['RECOVERED_TWICE']);
    expect(ben.texts).toEqual(['first', 'later']);
    await phone.open();
    await ben.sees('recovered');
  });

  test('rejoins by its invite if the recovery has lost its admission', async () => {
    const scene = await openClub();
    const eve = await scene.club.device('Eve');
    await recoverFromDi(scene, async () => {
      await eve.open(scene.ann.group.invite);
      await eve.sees('first');
      await removeDi(scene)();
      await scene.club.leave(eve);
    });
    await eve.open();
    await eve.sees('recovered');
  });
});

describe('P14 a side that is asked to join a recovery by personal link', () => {
  /** Ben, an owner, and Ann's phone have each recovered and have met. Random ids decide who survives. */
  async function splitThatBenLoses(): Promise<Scene> {
    for (;;) {
      const scene = await openClub();
      const { club, ann, ben, di, phone } = scene;
      await club.outcome(ann.group.users.setRole(ben.user, 'owner'));
      await recoverFromDi(scene, () => ann.group.propose('missed'));
      await club.leave(di, phone);
      await ben.open();
      await ben.recover();
      await phone.open();
      await club.until(() => ben.group.split !== null, 'the split', 20);
      await club.leave(phone);
      if (ben.group.split?.isSurvivor === false) return scene;
      ben.close();
    }
  }

  test('does not join it after removing the user of that link, and then rejects it', async () => {
    const { club, ann, ben, phone } = await splitThatBenLoses();
    await club.outcome(ben.group.users.remove(ann.user));
    await expect(club.outcome(ben.group.yieldToSurvivor())).rejects.toMatchObject({ code: 'NOT_RECOVERABLE' });
    expect(ben.group.split).toBeNull();
    await ben.say('still working');
    await phone.open();
    await club.until(() => phone.group.split?.isSurvivor === false, 'the rejection', 20);
  });

  test('joins it after removing another user, and repeats that removal', async () => {
    const { club, ben, di, phone } = await splitThatBenLoses();
    await club.outcome(ben.group.users.remove(di.user));
    await club.outcome(ben.group.yieldToSurvivor());
    await phone.open();
    await ben.sees('recovered');
    await club.until(() => !namesAt(phone).includes('Di'), 'the removal', 20);
  });
});

describe('P56 a side that does not list the browser that a link has enrolled', () => {
  test.each(['first', 'last'] as const)(
    'yields if that browser rejects its recovery, and comes online %s',
    async (order) => {
      const scene = await openClub();
      const { club, ann, ben, di, phone } = scene;
      await club.outcome(ann.group.users.setRole(ben.user, 'owner'));
      await recoverFromDi(scene, () => ann.group.propose('missed'));
      await club.outcome(phone.group.users.remove(ben.user));
      await club.leave(di, phone);
      await ben.open();
      await ben.recover();
      await club.leave(ben);
      for (const device of order === 'first' ? [phone, ben] : [ben, phone]) {
        await device.open();
        await club.pass(3000);
      }
      await club.pass(15_000);
      expect([ben.group.split, phone.group.split]).toEqual([{ isSurvivor: false }, null]);
      expect(ben.group.status().problem ?? '').not.toContain('ask an owner');
      await club.outcome(ben.group.yieldToSurvivor());
      await club.leave(ben);
      await ben.open(await club.outcome(phone.group.invites.create()));
      await ben.sees('recovered');
    },
  );

  test('asks for the owner only while that browser is offline', async () => {
    const scene = await openClub();
    const { club, ann, di, phone } = scene;
    const eve = await club.device('Eve');
    await club.leave(di);
    await eve.open(await club.outcome(ann.group.invites.create()));
    await club.until(() => eve.group.me !== null, 'the admission', 20);
    await club.outcome(ann.group.users.setRole(eve.user, 'owner'));
    await club.outcome(ann.group.members.promote(eve.group.memberId));
    await club.outcome(ann.group.members.transferLeadership(eve.group.memberId));
    await club.outcome(eve.group.members.demote(ann.group.memberId));
    await club.leave(eve, scene.ben, ann);
    await di.open();
    await phone.open(scene.link);
    await phone.say('recovered');
    await club.leave(di, phone);
    await eve.open();
    await club.pass(3000);
    await eve.say('alone');
    await phone.open();
    await club.pass(15_000);
    expect(eve.group.status().problem).toMatch(/do not reach it$/);
    await club.leave(phone);
    await club.pass(15_000);
    expect(eve.group.status().problem).toContain('ask an owner to open it');
  });
});

describe('P50 a removal that the recovery has undone', () => {
  test.each(['browser', 'process'] as const)(
    'is enforced by an editor until an owner repeats it (%s)',
    async (platform) => {
      const scene = await openClub(platform);
      const { club, ben, di, phone } = scene;
      await recoverFromDi(scene, removeDi(scene));
      const tablet = await club.device('Di');
      await tablet.open(await club.outcome(di.group.users.linkDevice()));
      await tablet.sees('recovered');
      for (const text of ['followed', 'reloaded']) {
        await club.leave(ben);
        await ben.open();
        await ben.sees('recovered');
        await ben.say(text);
        await club.pass(15_000);
        expect([phone, di, tablet].map((other) => isConnected(other, ben))).toEqual([true, false, false]);
        expect(ben.group.status().problem).toContain('a removed device of Di has access again');
      }
      expect(new Set(ben.conflicts)).toEqual(new Set(['COPIED']));

      await club.outcome(phone.group.users.remove(di.user));
      await club.leave(di, tablet);
      expect(ben.group.status().problem).toBeUndefined();
      await di.open(await club.outcome(phone.group.invites.create()));
      await club.until(() => isConnected(di, ben), 'the readmission', 20);
    },
  );

  test.each(['before', 'after'] as const)('is repeated by a member who became an owner %s it', async (when) => {
    const scene = await openClub();
    const { club, ann, ben, di, phone } = scene;
    if (when === 'before') await club.outcome(ann.group.users.setRole(ben.user, 'owner'));
    await recoverFromDi(scene, removeDi(scene));
    await di.createLink();
    await ben.open();
    await ben.sees('recovered');
    await club.pass(3000);
    if (when === 'after') await club.outcome(phone.group.users.setRole(ben.user, 'owner'));
    await club.until(() => !namesAt(phone).includes('Di'), 'the removal', 20);
    expect(namesAt(phone)).toEqual(['Ann', 'Ben']);
  });

  test('covers the new devices of a user whose first device was removed earlier', async () => {
    const first = await openClub();
    const { club, ben, phone } = first;
    const di = await club.device('Di');
    await di.open(await club.outcome(first.di.group.users.linkDevice()));
    await di.sees('first');
    await club.outcome(di.group.users.removeDevice(first.di.database.host));
    const scene = { ...first, di };
    await recoverFromDi(scene, removeDi(scene));
    const tablet = await club.device('Di');
    await tablet.open(await club.outcome(di.group.users.linkDevice()));
    await tablet.sees('recovered');
    await ben.open();
    await ben.sees('recovered');
    await club.pass(15_000);
    expect([phone, di, tablet].map((other) => isConnected(other, ben))).toEqual([true, false, false]);
  });

  test('is repeated by an owner while the removed user leads', async () => {
    const scene = await openClub();
    const { club, ann, ben, di, phone } = scene;
    await club.outcome(ann.group.users.setRole(ben.user, 'owner'));
    await recoverFromDi(scene, removeDi(scene));
    await club.pass(3000);
    await club.outcome(phone.group.members.promote(di.group.memberId));
    await club.outcome(phone.group.members.transferLeadership(di.group.memberId));
    await ben.open();
    await club.pass(60_000);
    expect(namesAt(phone), ben.group.status().problem).toEqual(['Ann', 'Ben']);
  });

  test('lets an editor work through a peer while the removed user leads, and join afterwards', async () => {
    const scene = await openClub();
    const { club, ben, di, phone } = scene;
    await recoverFromDi(scene, removeDi(scene));
    await club.pass(3000);
    await club.outcome(phone.group.members.promote(di.group.memberId));
    await club.outcome(phone.group.members.transferLeadership(di.group.memberId));
    await ben.open();
    await club.pass(15_000);
    await ben.say('through a peer');
    expect(isConnected(di, ben)).toBe(false);
    const { phase, cause, problem } = ben.group.status();
    expect({ phase, cause }).toEqual({ phase: 'running', cause: undefined });
    expect(problem).toMatch(/^a removed device of Di has access again/);

    await club.outcome(phone.group.users.remove(di.user));
    await club.until(() => phone.group.members.list.some(({ id }) => id === ben.group.memberId), 'the admission', 20);
  });

  test('is repeated by an editor for his own replaced link', async () => {
    const scene = await openClub();
    const { club, ben } = scene;
    const leaked = await ben.createLink();
    await recoverFromDi(scene, () => ben.createLink());
    await ben.open();
    await ben.sees('recovered');
    await club.pass(3000);
    await expect((await club.device('Finder')).open(leaked.link)).rejects.toMatchObject({ code: 'INVITE_ENDED' });
  });
});
