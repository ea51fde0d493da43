/** A call that shares an open group warns about the code and the options that have no effect. */
import { expect, test } from 'vitest';
import { ignoredOptions } from '../../src/group/ignored-options.ts';
import { definePresence } from '../../src/group/presence.ts';
import { SharedHosts } from '../../src/host/shared-hosts.ts';
import { defineByteMachine } from '../../src/machine/define/define-byte-machine.ts';
import { defineMachine } from '../../src/machine/define/reducer.ts';
import { chat, counter, keyValue, lock, queue } from '../../src/machines/index.ts';
import { mount } from '../server/mounted.ts';
import { collectWarnings } from '../warnings.ts';
import { TestBrowser } from './browser.ts';
import { list, listCalled, signalingUrl, Tabs } from './tabs.ts';

const adding = (step: number) =>
  defineMachine({ name: 'count', initial: 0, apply: (count: number) => ({ state: count + step, result: null }) });

test('a machine with the same source text and another closure shares the group, with one warning', async () => {
  const warnings = collectWarnings();
  const tabs = new Tabs();
  const host = tabs.open(0);
  const group = await tabs.opened(host.create(adding(1), signalingUrl));
  for (const step of [10, 100]) expect(await host.join(adding(step), group.invite)).toBe(group);
  expect(warnings).toEqual([expect.stringMatching(/keeps its first `machine`.*developmentMode/)]);
});

test('equal options, and options that the group adopts, cause no warning; any other option does', async () => {
  const warnings = collectWarnings();
  const tabs = new Tabs();
  const host = new TestBrowser(tabs, 1).open(0);
  const group = await tabs.outcome(host.create(list, signalingUrl, { settings: { raft: { electionTicks: 30 } } }));
  const again = (options: object) => tabs.outcome(host.join(list, group.invite, options));
  await again({ settings: { raft: { electionTicks: 30 } }, autopilot: true });
  const adopted = () => ({ outbox: { maxCommands: 5 }, presence: definePresence({ ttlMs: 30_000 }) });
  for (const options of [adopted(), adopted(), {}]) await again(options);
  expect(warnings).toEqual([]);
  await again({ settings: { raft: { electionTicks: 40 } } });
  await again({ outbox: { maxCommands: 6 }, presence: definePresence({ ttlMs: 40_000 }) });
  expect(warnings.map((text) => /`(\w+)`/.exec(text)?.[1] ?? '').sort()).toEqual(['outbox', 'presence', 'settings']);
});

test('`outbox: false` cannot disable the outbox of an open group', async () => {
  const warnings = collectWarnings();
  const tabs = new Tabs();
  const host = tabs.open(0);
  const group = await tabs.opened(host.create(list, signalingUrl));
  await host.join(list, group.invite, { outbox: false });
  expect(warnings).toEqual([expect.stringContaining('keeps its first `outbox`')]);
});

test('machines that were defined from the same functions and data count as equal', () => {
  const create = () => ({
    state: 0,
    apply: (bytes: Uint8Array) => bytes,
    snapshot: () => [],
    restore: () => undefined,
  });
  for (const define of [chat, counter, keyValue, lock, queue, () => defineByteMachine({ name: 'bytes', create })]) {
    expect(ignoredOptions({ machine: define() }, { machine: define() })).toEqual([]);
  }
  const apply = (state: number) => ({ state, result: null });
  const [one, other] = [0, 1].map((initial) => ({ machine: defineMachine({ name: 'count', initial, apply }) }));
  expect(ignoredOptions({ ...one }, { ...other })).toEqual(['machine']);
});

test('instances of a class are compared by identity, and cyclic options end the comparison', () => {
  const cyclic = (): object => {
    const value = {};
    return Object.assign(value, { self: value });
  };
  const options = () => ({ instance: new AbortController(), cyclic: cyclic(), list: [{ urls: 'a' }] });
  expect(ignoredOptions(options(), options())).toEqual(['instance', 'cyclic']);
});

test('a host that is shared by two closures with the same source text warns', async () => {
  const warnings = collectWarnings();
  const tabs = new Tabs();
  const servers = (url: string) => ({ iceServers: () => url });
  const hosts = new SharedHosts({
    open: () => Promise.resolve(tabs.open(0)),
    defaults: { iceServers: (): string => 'default' },
    needOneStore: () => true,
  });
  const first = servers('one');
  await tabs.opened(hosts.use(first, (host) => host.create(list, null)));
  await hosts.use({ ...first }, () => Promise.resolve());
  expect(warnings).toEqual([]);
  await hosts.use(servers('other'), () => Promise.resolve());
  expect(warnings).toEqual([expect.stringContaining('`iceServers`')]);
});

test('the backend warns once for each machine whose replica runs other code', async () => {
  const warnings = collectWarnings();
  const { flotilla } = await mount();
  for (const name of ['one', 'other']) {
    await flotilla.open({ name, machine: list });
    await flotilla.open({ name, machine: list, create: false, timeoutMs: 20_000 });
  }
  expect(warnings).toEqual([]);
  for (const name of ['one', 'other']) await flotilla.open({ name, machine: listCalled('list') });
  expect(warnings).toEqual([expect.stringMatching(/machine list keeps its first `machine`.*developmentMode/)]);
});
