/**
 * Tests that tabs of one browser discover and connect to each other without a server. Each tab is a separate member.
 */
import { joinGroup } from '../src/node/index.ts';
import { expect, test } from './fixtures.ts';
import { type ListMember, openBeside, reopen, stop } from './library.ts';
import { list } from './machine.ts';
import type { Flotilla, Options, Refusal } from './pages/offer.ts';

declare const flotilla: Flotilla;
declare const options: Options;
declare const refusal: Refusal;

/** The kind of each link of a page, by the host at the other end. */
async function kinds(member: ListMember): Promise<Record<string, string>> {
  const { peers } = await member.evaluate((group) => group.diagnose());
  return Object.fromEntries(peers.map(({ host, state, link }) => [host, link?.kind ?? state]));
}

test.describe('tabs without a signaling server', () => {
  test('elect a leader and keep committing when one of three freezes, closes or crashes @long', async ({
    cluster,
    lists,
  }) => {
    const group = await cluster({ members: 3, isolation: 'none', ...lists({ member: 'tab', hasServer: false }) });
    const { members } = group;
    const committed: string[] = [];
    const commit = async (member: ListMember | undefined, item: string): Promise<void> => {
      committed.push(item);
      expect(await member?.propose(item)).toBe(committed.length);
    };
    const agree = async (): Promise<void> => {
      for (const member of members) await expect.poll(() => member.state()).toEqual(committed);
    };
    const except = (one: ListMember): ListMember[] => members.filter((member) => member !== one);
    // A tab that was away is a learner at first, and two voters cannot replace a failed leader.
    const allVote = () =>
      group.until('all vote', ({ member }) => member.members.filter(({ kind }) => kind === 'voter').length === 3);

    await test.step('they are linked over BroadcastChannels alone', async () => {
      for (const member of members) await commit(member, member.name);
      await agree();
      for (const member of members) {
        expect((await member.status()).signaling).toBe('none');
        expect(Object.values(await kinds(member))).toEqual(['broadcast-channel', 'broadcast-channel']);
      }
    });

    await test.step('a frozen tab is disconnected, and connected again', async () => {
      await allVote();
      const [frozen, ...others] = members;
      const host = frozen.host ?? '';
      const wake = await stop(frozen);
      for (const member of others) {
        await expect.poll(async () => (await kinds(member))[host]).not.toBe('broadcast-channel');
      }
      await commit(others[0], 'meanwhile');
      await wake();
      await agree();
      for (const member of others) {
        await expect.poll(async () => (await kinds(member))[host]).toBe('broadcast-channel');
      }
      await commit(frozen, 'awake');
    });

    await test.step('the leader is closed, and comes back', async () => {
      await allVote();
      const leader = await group.untilLeader();
      const id = leader.group?.memberId;
      await leader.close();
      await commit(except(leader)[0], 'without');
      leader.entry = { enter: reopen };
      await leader.reopen();
      expect(leader.group?.memberId).toBe(id);
      await agree();
      await commit(leader, 'back');
      await agree();
    });

    await test.step('a crashed tab is noticed by its lock', async () => {
      await allVote();
      const leader = await group.untilLeader();
      const host = leader.host ?? '';
      await leader.crash();
      await commit(except(leader)[0], 'after the crash');
      for (const member of except(leader)) {
        await expect.poll(async () => Object.keys(await kinds(member))).not.toContain(host);
      }
    });
  });

  test('a duplicated tab gets its own host identity and joins as another member @long', async ({ cluster, lists }) => {
    const tabs = lists({ member: 'tab', hasServer: false });
    const group = await cluster({ members: 1, isolation: 'none', ...tabs });
    const [first] = group.members;
    const remembered = await first.page.evaluate(() => sessionStorage.getItem('flotilla.slot'));
    const duplicate = await group.join({
      enter: async (page, to) => {
        await page.evaluate((slot) => sessionStorage.setItem('flotilla.slot', slot ?? ''), remembered);
        await tabs.enter(page, to);
      },
    });
    await group.untilLeader();
    expect(duplicate.host).not.toBe(first.host);
    expect(await duplicate.propose('two')).toBe(1);
  });

  test('form a group that neither Node nor a tab with `tabLinks: false` can join', async ({ cluster, lists }) => {
    const group = await cluster({ members: 1, isolation: 'none', ...lists({ member: 'tab', hasServer: false }) });
    const [first] = group.members;
    const invite = first.group?.invite ?? '';
    await expect(joinGroup({ storage: 'memory', machine: list, invite })).rejects.toMatchObject({
      code: 'NOT_SUPPORTED',
    });
    const other = await openBeside(first);
    const refused = other.evaluate(
      (text) => flotilla.joinGroup({ ...options, tabLinks: false, invite: text }).then(() => 'joined', refusal),
      invite,
    );
    expect(await refused).toBe('NOT_SUPPORTED not-done');
  });
});

test.describe('with a signaling server', () => {
  test('tabs use BroadcastChannel between them, and WebRTC to Node and to tabs with `tabLinks: false` @long', async ({
    cluster,
    lists,
  }) => {
    const group = await cluster({ members: 2, isolation: 'none', ...lists({ member: 'tab' }) });
    const direct = [...group.members];
    const apart = await group.join({
      enter: (page, { invite }) =>
        page.evaluate(async (text) => {
          await flotilla.joinGroup({ ...options, tabLinks: false, invite: text });
        }, invite ?? ''),
    });
    const node = await joinGroup({ storage: 'memory', machine: list, invite: apart.group?.invite ?? '' });
    const linksOf = async (member: ListMember): Promise<string[]> => Object.values(await kinds(member)).sort();
    const mixed = ['broadcast-channel', 'webrtc', 'webrtc'];
    try {
      for (const member of direct) {
        await expect.poll(() => linksOf(member)).toEqual(mixed);
        // So the third link, to Node, is the other one over WebRTC.
        expect((await kinds(member))[apart.host ?? '']).toBe('webrtc');
      }
      await expect.poll(() => linksOf(apart)).toEqual(['webrtc', 'webrtc', 'webrtc']);
      for (const [i, member] of group.members.entries()) expect(await member.propose(member.name)).toBe(i + 1);
      expect(await node.propose('node')).toBe(4);
      await group.signaling.down();
      await group.until('the server is missed', ({ signaling }) => signaling === 'connecting');
      const [reloaded] = group.members;
      expect(await reloaded.propose('on our own')).toBe(5);
      expect(await node.propose('me too')).toBe(6);
      // A reloaded tab finds the other tab directly, which relays signaling to the remaining peers.
      reloaded.entry = { enter: reopen };
      await reloaded.reload();
      await expect.poll(() => linksOf(reloaded)).toEqual(mixed);
      expect(await reloaded.propose('back')).toBe(7);
      await expect.poll(() => node.state.length).toBe(7);
    } finally {
      node.close();
    }
  });
});
