/** Every call on an open group, with arbitrary arguments: before, while and after it is closed. */
import * as fc from 'fast-check';
import { beforeAll, describe, expect, test } from 'vitest';
import type { Host } from '../../src/host/host.ts';
import { Browsers, sayings } from '../features/access-control/browsers.ts';
import { type List, signalingUrl, Tabs } from '../host/tabs.ts';
import { argumentsLike, callsOf, given, Judge, valuesOf } from './hostile.ts';
import { ofGroup, ofHost, ofUsers, type Subject } from './subjects.ts';
import { cases } from '../cases.ts';

interface World {
  readonly tabs: Tabs;
  readonly host: Host;
  readonly group: Pick<List, 'propose' | 'close'>;
  readonly subjects: readonly Subject[];
}

async function open(name: string): Promise<World> {
  if (accessControlNames.includes(name)) {
    const tabs = new Browsers();
    const host = await tabs.browser(0);
    const group = await tabs.opened(host.create(sayings, signalingUrl));
    return { tabs, host, group, subjects: ofUsers(group) };
  }
  const tabs = new Tabs();
  const { hosts, groups } = await tabs.gather(1);
  const [host] = hosts;
  const [group] = groups;
  if (host === undefined || group === undefined) throw new Error('no group');
  return { tabs, host, group, subjects: [...ofGroup(group), ofHost(host, group)] };
}

const accessControlNames = ['Users', 'Invites'];
const names = ['Group', 'Members', 'Presence', 'a store', 'commands', 'Host', ...accessControlNames];

function subjectOf({ subjects }: World, name: string): Subject {
  const subject = subjects.find((one) => one.name === name);
  if (subject === undefined) throw new Error(`no subject ${name}`);
  return subject;
}

function call({ object }: Subject, name: string, all: readonly unknown[]): unknown {
  const [, method] = callsOf(object).find(([known]) => known === name) ?? [];
  return method?.apply(object, [...all]);
}

describe.each(names)('%s', (name) => {
  let world: World;
  let subject: Subject;

  beforeAll(async () => {
    world = await open(name);
    subject = subjectOf(world, name);
  });

  test('has no method that is missing from the table of fuzzed calls', () => {
    const { object, calls, ends = [], internal = [] } = subject;
    const known = [...Object.keys(calls), ...ends, ...internal];
    expect(callsOf(object).map(([call]) => call)).toEqual(known.sort());
  });

  test('returns a result or a RaftError for each call, with any arguments, and the group continues', async () => {
    const { tabs, group } = world;
    const errors = tabs.catchErrors();
    const judge = new Judge();
    const calls = Object.entries(subject.calls);
    const any = fc
      .constantFrom(...calls)
      .chain(([method, { right }]) => fc.tuple(fc.constant(method), argumentsLike(right)));
    await fc.assert(
      fc.property(any, async ([method, chosen]) => {
        const { right = [], isAsync = false } = subject.calls[method] ?? {};
        judge.call(method, () => call(subject, method, given(right, chosen)), isAsync);
        await tabs.pass(1);
        await new Promise(setImmediate);
        expect(judge.takeFaults()).toEqual([]);
      }),
      { numRuns: cases(100 * calls.length) },
    );
    expect(errors.filter((error) => !(error instanceof Error && error.message === 'mine'))).toEqual([]);
    expect(await tabs.outcome(group.propose('still here'))).toBeGreaterThan(0);
    group.close();
    await tabs.until(() => judge.open === 0, 'every call to end');
  }, 120_000);

  test('settles every pending call when the group is closed', async () => {
    const one = await open(name);
    const judge = new Judge();
    const at = subjectOf(one, name);
    for (const [method, { right, isAsync = false }] of Object.entries(at.calls)) {
      judge.call(method, () => call(at, method, right), isAsync);
    }
    one.host.close();
    await one.tabs.until(() => judge.open === 0, 'every call to end');
    expect(judge.takeFaults()).toEqual([]);
    // The member has stopped, so each call must return the last state or fail with a RaftError.
    for (const [method, { right, isAsync = false }] of Object.entries(at.calls)) {
      judge.call(method, () => call(at, method, right), isAsync);
    }
    for (const end of at.ends ?? []) judge.call(end, () => call(at, end, []), false);
    for (const read of valuesOf(at.object)) judge.call('a value', read, false);
    await one.tabs.until(() => judge.open === 0, 'every late call to end');
    expect(judge.takeFaults()).toEqual([]);
  });
});
