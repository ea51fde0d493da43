/** Groups, tables and commands in the stores and serializers of other libraries. */
import { parse, stringify } from 'devalue';
import { produce } from 'immer';
import { observable } from 'mobx';
import { createPinia, defineStore } from 'pinia';
import { proxy, snapshot } from 'valtio/vanilla';
import { expect, expectTypeOf, test, vi } from 'vitest';
import { reactive, ref } from 'vue';
import { z } from 'zod';
import { Table } from '../../src/encoding/immutable-sorted-map.ts';
import type { Group } from '../../src/group/group.ts';
import { makeIdentity } from '../../src/identity/host-keys.ts';
import { defineMachine } from '../../src/machine/define/reducer.ts';
import { deserializeState, serializeState } from '../../src/machine/data/serialized-state.ts';
import { MemoryDatabase } from '../../src/storage/memory.ts';
import { signalingUrl, Tabs } from '../host/tabs.ts';

type Store = (value: object) => unknown;

/** Imports a build for browsers, which has no types. The builds for Node create no proxies. */
const clientBuild = <Module>(path: string): Promise<Module> => import(path) as Promise<Module>;
const svelte = await clientBuild<{ proxy: Store }>('svelte/internal/client');
const solid = await clientBuild<{ createStore(value: object): [unknown] }>('../../node_modules/solid-js/dist/solid.js');

const stores: Record<string, Store> = {
  "Vue's ref": (value) => ref(value).value,
  "Vue's reactive": reactive,
  Pinia: (value) => defineStore('board', { state: () => value })(createPinia()),
  "Svelte's $state": svelte.proxy,
  MobX: (value) => observable(value),
  Solid: (value) => solid.createStore(value)[0],
  Valtio: proxy,
  "Valtio's snapshot": (value) => snapshot(proxy(value)),
  Immer: (value) => produce({}, (draft) => void Object.assign(draft, value)),
};

const newCard = () => ({
  title: 'Plan',
  steps: [{ done: false }, undefined],
  at: new Date(5),
  image: Uint8Array.of(1, 2),
  votes: new Table([[7, { by: 'ann' }]]),
});

const board = defineMachine({
  name: 'board',
  initial: { cards: new Table<number, unknown>() },
  may: 'editor',
  command: z.record(z.string(), z.unknown()),
  apply: (state, card) => ({
    state: produce(state, (draft) => void Object.assign(draft, { cards: state.cards.set(state.cards.size, card) })),
    result: null,
  }),
});

test.each(Object.entries(stores))('a group, its state and its commands pass through %s', async (_, wrap) => {
  const store = <Value extends object>(value: Value): Value => wrap(value) as Value;
  const tabs = new Tabs();
  tabs.databases[0] = new MemoryDatabase(await tabs.outcome(makeIdentity()));
  const group = await tabs.opened(tabs.open(0).create(board, signalingUrl));
  const { members, presence, users, invites } = group;
  const held = store({ group, members, presence, users, invites, card: newCard() });
  await tabs.outcome(held.group.propose(held.card));
  expect(held.card.votes.get(7)).toEqual({ by: 'ann' });
  expect(store({ state: held.group.state }).state.cards.get(0)).toStrictEqual(newCard());
  held.presence.set(held.card);
  held.group.presence.update(held.card);
  expect(presence.self).toStrictEqual(newCard());
  expect([held.members.list, held.users.list, held.invites.list]).toEqual([members.list, users.list, invites.list]);
  held.group.close();
  expect(group.status().phase).toBe('stopped');
});

test('the prototype of tables keeps its tag for Solid', () => {
  expect(Object.prototype.toString.call(Table.prototype)).toBe('[object Table]');
});

test('a table has no tag, which existing reducers could see', () => {
  expect(Object.prototype.toString.call(new Table())).toBe('[object Object]');
});

test('Vue and Pinia keep the types of a group and a table, and still unwrap other objects', () => {
  type State = typeof board.initial;
  type Board = Group<State, string, null, { name: string }>;
  const fields = { group: null as Board | null, state: board.initial, nested: { count: ref(0) } };
  const pinia = defineStore('board', { state: () => fields })(createPinia());
  expectTypeOf(ref(fields.group).value).toEqualTypeOf<Board | null>();
  for (const held of [ref(fields).value, reactive(fields), pinia] as const) {
    expectTypeOf(held.group).toEqualTypeOf<Board | null>();
    expectTypeOf(held.state).toExtend<State>();
    expectTypeOf(held.nested.count).toEqualTypeOf<number>();
    expect(held.state.cards).toBe(board.initial.cards);
  }
});

test('a reducer that returns a hidden symbol key is rejected, as in every release', async () => {
  const apply = () => ({ state: observable({}), result: null });
  const tabs = new Tabs();
  const group = await tabs.opened(tabs.open(0).create(defineMachine({ name: 'm', initial: {}, apply }), signalingUrl));
  await expect(tabs.outcome(group.propose(1))).rejects.toMatchObject({ code: 'REJECTED' });
});

test.each([
  ['devalue', { parse, stringify }],
  ['JSON', JSON],
])('a serialized state passes through %s', (_, serializer) => {
  const props = { state: serializeState(newCard()) };
  const state = deserializeState((serializer.parse(serializer.stringify(props)) as typeof props).state);
  expect(state).toStrictEqual(newCard());
  expect(state.votes.get(7)).toEqual({ by: 'ann' });
});

test('`serializeState` accepts the table of another bundle', async () => {
  // The query makes a second copy of the module. `vi.resetModules` would also affect the later files of this process.
  const other = await vi.importActual<{ Table: typeof Table }>('../../src/encoding/immutable-sorted-map.ts?copy');
  const table = new other.Table([[1, 'one']]);
  expect(other.Table).not.toBe(Table);
  expect(deserializeState(serializeState({ table })).table.get(1)).toBe('one');
});
