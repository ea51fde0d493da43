/** M23: former visitors never prevent a new visitor from becoming a member and a voter, and they can return later. */
import { describe, expect, test } from 'vitest';
import type { Group } from '../../src/group/group.ts';
import type { OpeningOptions } from '../../src/host/opening-options.ts';
import type { MachineDefinition } from '../../src/machine/machine.ts';
import { Browsers, sayings } from '../features/access-control/browsers.ts';
import { list, signalingUrl } from './tabs.ts';

type AnyGroup = Group<unknown, string, number>;

/** Allows one connected learner, and four learners including offline ones. */
const options: OpeningOptions<unknown> = { settings: { maxLearners: 1 }, outbox: true };
const places = 4;

const kindOf = ({ members, memberId }: AnyGroup) => members.list.find(({ id }) => id === memberId)?.kind;

describe.each([
  ['without access control', list],
  ['with access control', sayings],
])('%s', (_, given) => {
  const machine = given as unknown as MachineDefinition<unknown, string, number>;

  async function found() {
    const browsers = new Browsers();
    const host = await browsers.browser(0);
    const founder = await browsers.opened(host.create(machine, signalingUrl, options));
    const { invite } = founder;
    const enter = async (number: number) => {
      const visitor = await browsers.browser(number);
      return { host: visitor, group: await browsers.outcome(visitor.join(machine, invite, options), 1) };
    };
    const untilVoter = (group: AnyGroup) => browsers.until(() => kindOf(group) === 'voter', 'a vote', 20);
    return { browsers, host, founder, enter, untilVoter };
  }

  async function fill() {
    const world = await found();
    const { browsers, founder, enter, untilVoter } = world;
    const past = [];
    for (let number = 1; number <= places; number++) {
      const { host, group } = await enter(number);
      await untilVoter(group);
      past.push({ number, id: group.memberId });
      host.close();
      await browsers.until(() => founder.members.list.filter(({ kind }) => kind === 'voter').length === 1, 'one voter');
    }
    expect(founder.members.list).toHaveLength(places + 1);
    return { ...world, past };
  }

  test('M23 with all learner slots held by offline members, a restarted leader still makes a new member a voter', async () => {
    const { browsers, host, enter, untilVoter } = await fill();
    host.close();
    const leader = await enter(0);
    const { group } = await enter(places + 1);
    await untilVoter(group);
    await browsers.until(() => group.status().member.votersToSpare === 1, 'a voter to spare');
    expect(group.members.list).toHaveLength(places + 1);
    leader.host.close();
    expect(await browsers.outcome(group.propose('alone'))).toBe(1);
  });

  test('M23 an evicted learner returns with its id, delivers its outbox and votes again', async () => {
    const { browsers, host, founder, past, enter, untilVoter } = await fill();
    const newcomer = await enter(places + 1);
    await untilVoter(newcomer.group);
    const evicted = past.filter(({ id }) => !founder.members.list.some((member) => member.id === id));
    expect(evicted).toEqual(past.slice(0, 1));
    newcomer.host.close();
    await browsers.until(() => founder.members.list.filter(({ kind }) => kind === 'voter').length === 1, 'one voter');
    await browsers.outcome(founder.propose('while away'));
    host.close();

    const offline = await enter(1);
    void offline.group.propose('offline').catch(() => undefined);
    await browsers.until(async () => (await browsers.databases[1]?.waiting(founder.id, founder.id)) === 1, 'outbox');
    offline.host.close();

    const leader = await enter(0);
    const { group } = await enter(1);
    await browsers.until(
      () => leader.group.members.list.some(({ id, kind }) => id === past[0]?.id && kind === 'voter'),
      'its vote',
      20,
    );
    expect(await browsers.outcome(group.propose('back'))).toBe(3);
    expect(group.status()).toMatchObject({ phase: 'running', stopped: null });
  });

  test('a visitor that found the group full becomes a voter after the others have left', async () => {
    const { browsers, founder, enter, untilVoter } = await found();
    const others = [];
    // Three voters and one learner.
    for (let number = 1; number <= 3; number++) {
      const other = await enter(number);
      others.push(other);
      await browsers.until(() => kindOf(other.group) === (number < 3 ? 'voter' : 'learner'), 'its place', 20);
    }
    const late = await enter(9);
    await browsers.until(() => late.group.status().phase === 'running', 'the observer to follow', 20);
    expect(kindOf(late.group)).toBeUndefined();
    for (const { host, group } of others) {
      host.close();
      // If the next voter left before this one is demoted, the group would lose its quorum.
      const votes = () => founder.members.list.some(({ id, kind }) => id === group.memberId && kind === 'voter');
      await browsers.until(() => !votes(), 'its demotion', 20);
      await browsers.outcome(founder.propose('one fewer'), 20);
    }
    await untilVoter(late.group);
  });
});
