/**
 * Tests access-controlled groups in real tabs: authors are authenticated, and a revoked permission ends at the same log
 * position for every member.
 */
import type { JSHandle } from 'playwright';
import type { Group, PersonId } from '../src/index.ts';
import type { ClusterOptions, TabMember } from '../toolkit/playwright/index.ts';
import { expect, test } from './fixtures.ts';
import type { AccessControlPage } from './pages/access-control.ts';
import { type Game, game, type Line, page } from './access-control.ts';

declare const accessControlPage: AccessControlPage;

type Player = TabMember<Game, number, null>;
type Writer = TabMember<readonly Line[], string, number>;
/** The group as it is typed inside a page. */
type Page = Group<readonly Line[], string, number>;

/** Returns `cluster` options for pages that run the named machine. */
const at = (name: 'game' | 'page'): Pick<ClusterOptions<never, never, never>, 'url' | 'enter'> => ({
  url: `${process.env.HARNESS_SITE ?? ''}access-control.html`,
  enter: (tab, to) =>
    tab.evaluate(
      async ([signaling, invite, machineName]) => {
        const { flotilla, machines } = accessControlPage;
        const options = { machine: machines[machineName] as never, iceServers: [], autopilot: { stableMs: 100 } };
        if (invite === null) await flotilla.createGroup({ ...options, signaling });
        else await flotilla.joinGroup({ ...options, invite });
      },
      [to.signaling, to.invite, name] as const,
    ),
});

const idOf = (member: Player | Writer): Promise<PersonId | null> => member.evaluate(({ me }) => me?.id ?? null);

async function userOf(member: Player | Writer): Promise<PersonId> {
  await expect.poll(() => idOf(member)).not.toBeNull();
  return (await idOf(member)) ?? ('' as PersonId);
}

const namesIn = (member: Writer): Promise<readonly PersonId[]> =>
  member.evaluate(({ users }) => users.list.map(({ id }) => id));

test('neither of two players can forge a move for the other, even as the leader with patched library code @long', async ({
  cluster,
}) => {
  const group = await cluster({ members: 2, machine: game, ...at('game') });
  const [ann, ben] = group.members;
  const one = await userOf(ann);
  const two = await userOf(ben);
  await ann.propose(0);
  await ben.propose(1);

  /** Has `cheater` forge `move` while it is the victim's turn, and checks that the move is rejected. */
  const cheat = async (cheater: Player, victim: PersonId, move: number): Promise<void> => {
    await cheater.page.evaluate((given) => accessControlPage.forge(...given), [victim, move] as const);
    // The forged command is ignored. The page then retries it in its own session, where it is out of turn.
    await expect(cheater.propose(move)).rejects.toMatchObject({ code: 'NOT_ALLOWED', outcome: 'not-done' });
  };

  let moves = 2;
  for (const leader of [ann, ben]) {
    await ann.transferLeadership(leader);
    await cheat(ben, one, 8);
    await ann.propose(moves++);
    await cheat(ann, two, 8);
    await ben.propose(moves++);
  }
  await group.untilConverged();
  for (const player of [ann, ben]) {
    expect(await player.state()).toEqual({
      players: [one, two],
      cells: { 0: one, 1: two, 2: one, 3: two, 4: one, 5: two },
      moves: 6,
    });
  }
});

test('a reader who writes continuously has commands applied only between promotion to editor and demotion @long', async ({
  cluster,
}) => {
  const group = await cluster({ members: 1, machine: page, ...at('page') });
  const [owner] = group.members;
  const invite = await owner.evaluate(({ invites }) => invites.create({ role: 'reader', timeoutMs: Infinity }));
  const guest = await group.join({ invite });
  const user = await userOf(guest);
  await expect(guest.propose('too early')).rejects.toMatchObject({ code: 'READ_ONLY' });

  /** Proposes until write access has been granted and revoked. Resolves to the accepted lines and the error code. */
  const typing = guest.evaluate(async (opened) => {
    const written: string[] = [];
    for (let typed = 0; ; typed++) {
      // Yields to the event loop, because a local rejection is immediate and the loop would starve the page.
      await new Promise((resolve) => setTimeout(resolve));
      try {
        await opened.propose(String(typed), { timeoutMs: Infinity });
        written.push(String(typed));
      } catch (error) {
        if (written.length > 0) return { written, refusal: (error as { code: string }).code };
      }
    }
  });
  const setRole = (role: string): Promise<unknown> =>
    owner.evaluate(({ users }, given) => users.setRole(...given, { timeoutMs: Infinity }), [user, role] as const);
  await setRole('editor');
  await expect.poll(async () => (await owner.state()).length).toBeGreaterThan(3);
  await setRole('reader');
  const lines = await owner.state();
  await owner.propose('end');
  const { written, refusal } = await typing;
  // The command was rejected either when it was applied, or locally before it was sent.
  expect(['NOT_ALLOWED', 'READ_ONLY']).toContain(refusal);
  expect(lines).toEqual(written.map((text) => ({ by: user, text })));
  await group.untilConverged();
  expect(await guest.state()).toEqual([...lines, { by: await userOf(owner), text: 'end' }]);
});

test('when an invite is revoked while three users are joining, all members agree on who was admitted @long', async ({
  openTab,
  harness,
  signaling,
}) => {
  /** Opens the group on a separate origin for each name, and therefore as a separate user. */
  const enter = async (name: string, invite: string | null): Promise<JSHandle<Page>> => {
    const address = new URL('access-control.html', harness);
    address.hostname = `${name}.${address.hostname}`;
    const tab = await openTab(address.href);
    return tab.evaluateHandle(
      ([url, given]) => {
        const { flotilla, machines } = accessControlPage;
        const options = { machine: machines.page, iceServers: [] };
        return given === null
          ? flotilla.createGroup({ ...options, signaling: url })
          : flotilla.joinGroup({ ...options, invite: given, immediate: true });
      },
      [signaling.url, invite] as const,
    );
  };
  /** Waits for the admission result, and returns the user's id, or the error code if admission was denied. */
  const answerTo = async (guest: JSHandle<Page>): Promise<string> => {
    const look = (): Promise<string | null> =>
      guest.evaluate((group) => group.status().stopped?.code ?? group.me?.id ?? null);
    await expect.poll(look).not.toBeNull();
    return (await look()) ?? '';
  };
  /** Returns null if admission was denied, which a slow page learns before its opening call has resolved. */
  const join = async (name: string, invite: string): Promise<JSHandle<Page> | null> => {
    const guest = await enter(name, invite).catch((error: unknown) => {
      expect(String(error)).toContain('this invite was revoked');
      return null;
    });
    return guest !== null && (await answerTo(guest)) !== 'INVITE_ENDED' ? guest : null;
  };
  const usersIn = (member: JSHandle<Page>): Promise<readonly string[]> =>
    member.evaluate(({ users }) => users.list.map(({ id }) => id).sort());

  const owner = await enter('owner', null);
  const link = await owner.evaluate(({ invites }) => invites.create({ label: 'leaked', timeoutMs: Infinity }));
  const revoked = owner.evaluate(async (group) => {
    await new Promise<void>((resolve) => {
      const look = (): void => {
        if (group.users.list.length > 1) resolve();
      };
      group.on('status', look);
      look();
    });
    const leaked = group.invites.list.find(({ label }) => label === 'leaked');
    if (leaked !== undefined) await group.invites.revoke(leaked.id, { timeoutMs: Infinity });
  });
  const guests = await Promise.all(['ann', 'ben', 'cleo'].map((name) => join(name, link)));
  await revoked;
  const here = guests.filter((guest) => guest !== null);
  const users = (await Promise.all([owner, ...here].map(answerTo))).sort();
  expect(here.length).toBeGreaterThan(0);
  for (const member of [owner, ...here]) await expect.poll(() => usersIn(member)).toEqual(users);
  for (const [i, member] of here.entries()) {
    expect(await member.evaluate((group) => group.propose('in', { timeoutMs: Infinity }))).toBe(i);
  }

  expect(await join('late', link)).toBeNull();
  expect(await usersIn(owner)).toEqual(users);
});

test('removing a user revokes the old invites, and a member that was offline learns of the removal @long', async ({
  cluster,
}) => {
  const group = await cluster({ members: 5, machine: page, ...at('page') });
  const [owner, removed, away, ...others] = group.members;
  await group.untilConverged();
  const user = await userOf(removed);
  expect(await removed.propose('before')).toBe(0);
  await away.close();
  const ended = await owner.evaluate(({ users }, id) => users.remove(id, { timeoutMs: Infinity }), user);
  expect(ended.map(({ role }) => role).sort()).toEqual(['editor', 'reader']);
  await expect.poll(async () => (await removed.status()).stopped).toMatchObject({ code: 'REMOVED' });
  expect(await owner.propose('after')).toBe(1);

  // The invites that the removed user may know are revoked, and their replacements admit new users.
  for (const { link } of ended) {
    const answer = await removed.page.evaluate(async (invite) => {
      const { flotilla, machines } = accessControlPage;
      try {
        const group = await flotilla.joinGroup({ machine: machines.page, invite: invite ?? '', iceServers: [] });
        return await new Promise<string>((resolve) => {
          const look = (): void => {
            const { stopped } = group.status();
            if (stopped !== null) resolve(stopped.code);
          };
          group.on('status', look);
          look();
        });
      } catch (error) {
        return (error as { code: string }).code;
      }
    }, link);
    expect(['INVITE_ENDED', 'REMOVED']).toContain(answer);
  }
  const { newLink = null } = ended.find(({ role }) => role === 'editor') ?? {};
  const newcomer = await group.join({ invite: newLink ?? '' });
  await userOf(newcomer);
  expect(await newcomer.propose('new')).toBe(2);

  await away.reopen();
  await expect.poll(() => away.state()).toHaveLength(3);
  expect(await away.propose('back')).toBe(3);
  for (const member of [owner, away, newcomer, ...others]) {
    await expect.poll(async () => (await member.state()).length).toBe(4);
    expect(await namesIn(member)).not.toContain(user);
  }
});
