/** `group.presence`: hosts in virtual time, with links in memory. */
import { type } from 'arktype';
import * as v from 'valibot';
import { describe, expect, expectTypeOf, test } from 'vitest';
import { z } from 'zod';
import { encode } from '../../../src/encoding/msgpack.ts';
import type { Group } from '../../../src/group/group.ts';
import { decodeInvite } from '../../../src/identity/invite.ts';
import { decodePlain, encodeBounded } from '../../../src/machine/data/plain-data.ts';
import { definePresence, type Presence, type PresenceDefinition, type Present } from '../../../src/group/presence.ts';
import { wireMinor } from '../../../src/transport/wire-minors.ts';
import { decodeFrame, encodeFrame, wireMajor } from '../../../src/transport/wire/frame-codec.ts';
import { signalingUrl, intruder, list, Tabs } from '../../host/tabs.ts';

const cursor = z.object({ name: z.string(), x: z.number().optional() });
type Cursor = z.infer<typeof cursor>;
type Room = Group<string[], string, number, Cursor>;

/** Opens one group in `count` tabs. */
async function gather(tabs: Tabs, count: number): Promise<Room[]> {
  const presence = definePresence({ schema: cursor });
  const first = await tabs.opened(tabs.open(0).create(list, signalingUrl, { presence }));
  const invite = decodeInvite(first.invite);
  const groups = [first];
  for (let i = 1; i < count; i++) groups.push(await tabs.opened(tabs.open(i).join(list, invite, { presence })));
  return groups;
}

const names = ({ presence }: Room): string[] => presence.others.map(({ value }) => value.name);

describe('presence', () => {
  test('works from the first link on, also between tabs that wait to join', async () => {
    const tabs = new Tabs();
    const { group: a, comeBack } = await tabs.waitToJoin(list, { presence: definePresence({ schema: cursor }) });
    const b = await tabs.opened(tabs.open(2).join(list, decodeInvite(a.invite)));
    a.presence.set({ name: 'Ann' });
    b.presence.set({ name: 'Ben' });
    await tabs.until(() => a.presence.others.length + b.presence.others.length === 2, 'the two to see each other');
    expect(a.status().phase).toBe('joining');
    expect(a.presence.others.map(({ value }) => value)).toEqual([{ name: 'Ben' }]);
    const c = await comeBack();
    await tabs.until(() => c.presence.others.length === 2, 'the third to see them');
    await tabs.until(() => [a, b].every((group) => group.status().phase === 'running'), 'both to be let in');
    expect(a.presence.others.map(({ value }) => value)).toEqual([{ name: 'Ben' }]);
  });

  test('does not use the log', async () => {
    const tabs = new Tabs();
    const [a, b] = (await gather(tabs, 2)) as [Room, Room];
    await tabs.until(() => a.status().member.role === 'leader', 'a leader');
    await tabs.pass(500);
    const before = a.status().member.lastIndex;
    for (let x = 0; x < 100; x++) {
      b.presence.set({ name: 'Ben', x });
      await tabs.pass(10);
    }
    await tabs.until(() => a.presence.others[0]?.value.x === 99, 'the last position of the cursor');
    expect(a.status().member.lastIndex).toBe(before);
  });

  test('notifies subscribers now and after each change, with the same array in between', async () => {
    const tabs = new Tabs();
    const [a, b] = (await gather(tabs, 2)) as [Room, Room];
    const seen: (readonly Present<Cursor>[])[] = [];
    const unsubscribe = a.presence.subscribe((others) => seen.push(others));
    expect(seen).toEqual([[]]);
    b.presence.set({ name: 'Ben' });
    b.presence.update({ x: 1 });
    await tabs.until(() => names(a).length === 1, 'the other');
    expect(seen).toHaveLength(2);
    expect(a.presence.getSnapshot()).toBe(a.presence.others);
    expect(seen.at(-1)).toBe(a.presence.others);
    const [before] = a.presence.others;
    expect(before).toMatchObject({ member: b.memberId, isSelf: false, value: { name: 'Ben', x: 1 } });
    expect(before?.since).toBe(before?.updated);

    // Our own value changes `all`, but not `others`.
    const { others } = a.presence;
    const everybody = a.presence.select(({ all }) => all.length);
    const counts: number[] = [];
    everybody.subscribe((count) => counts.push(count));
    a.presence.set({ name: 'Ann' });
    await tabs.until(() => counts.length === 2, 'the notification of our own change');
    a.presence.set({ name: 'Ann', x: 1 });
    await tabs.pass(100);
    expect(counts).toEqual([1, 2]);
    expect(everybody.getSnapshot()).toBe(2);
    expect(a.presence.others).toBe(others);
    expect(a.presence.all.map(({ value: { name }, isSelf }) => [name, isSelf])).toEqual([
      ['Ann', true],
      ['Ben', false],
    ]);
    await tabs.pass(60_000);
    expect(a.presence.others).toBe(others);
    expect(seen).toHaveLength(2);
    unsubscribe();
    b.presence.set(null);
    await tabs.until(() => a.presence.others.length === 0, 'the other to withdraw its value');
    expect(seen).toHaveLength(2);
  });

  test('keeps unchanged objects, and an equal value is no change', async () => {
    const tabs = new Tabs();
    const [a, b, c] = (await gather(tabs, 3)) as [Room, Room, Room];
    b.presence.set({ name: 'Ben' });
    c.presence.set({ name: 'Cem' });
    await tabs.until(() => names(a).length === 2, 'the two');
    const before = a.presence.others.find(({ value }) => value.name === 'Ben');
    let calls = 0;
    b.presence.subscribe(() => calls++);
    b.presence.set({ name: 'Ben' });
    b.presence.update({ name: 'Ben' });
    c.presence.set({ name: 'Cem', x: 1 });
    await tabs.until(() => a.presence.others.some(({ value }) => value.x === 1), 'the change');
    expect(a.presence.others).toContain(before);
    // The first call, and one for the third member's change.
    await tabs.until(() => calls > 1, 'the notification of the change');
    expect(calls).toBe(2);
  });

  test('reports who joins, changes and leaves', async () => {
    const tabs = new Tabs();
    const [a, b] = (await gather(tabs, 2)) as [Room, Room];
    const events: string[] = [];
    for (const event of ['join', 'update', 'leave'] as const) {
      a.presence.on(event, ({ value }) => events.push(`${event} ${value.name} ${value.x}`));
    }
    const off = a.presence.on('join', () => events.push('too much'));
    off();
    b.presence.set({ name: 'Ben', x: 1 });
    await tabs.until(() => events.length === 1, 'the first event');
    b.presence.update({ x: 2 });
    await tabs.until(() => events.length === 2, 'the second event');
    b.close();
    await tabs.until(() => events.length === 3, 'the third event');
    expect(events).toEqual(['join Ben 1', 'update Ben 2', 'leave Ben 2']);
  });

  test('continues after a listener has thrown', async () => {
    const tabs = new Tabs();
    const [a, b] = (await gather(tabs, 2)) as [Room, Room];
    let calls = 0;
    a.presence.on('join', () => {
      throw new Error('mine');
    });
    a.presence.on('join', () => calls++);
    b.presence.set({ name: 'Ben' });
    await expect(tabs.until(() => calls === 1, 'the second listener')).rejects.toThrow('mine');
    expect(calls).toBe(1);
  });

  test('of a closed tab disappears at once, and returns with its new value', async () => {
    const tabs = new Tabs();
    const presence = definePresence({ schema: cursor });
    const first = tabs.open(0);
    const a = await tabs.opened(first.create(list, signalingUrl, { presence }));
    const second = tabs.open(1);
    const b = await tabs.opened(second.join(list, decodeInvite(a.invite), { presence }));
    b.presence.set({ name: 'Ben' });
    await tabs.until(() => names(a).length === 1, 'the other');
    // As when a page is left: the host closes with all its groups.
    second.close();
    const at = tabs.clock.now();
    await tabs.until(() => names(a).length === 0, 'it to be gone');
    expect(tabs.clock.now() - at).toBeLessThan(100);
    expect(b.presence.self).toBeNull();

    const again = await tabs.opened(tabs.open(1).join(list, decodeInvite(a.invite), { presence }));
    again.presence.set({ name: 'Ben again' });
    await tabs.until(() => names(a).length === 1, 'it to be back');
    expect(names(a)).toEqual(['Ben again']);
    expect(again.memberId).toBe(b.memberId);
  });

  test('of a closed group is empty, and cannot be changed', async () => {
    const tabs = new Tabs();
    const [a, b] = (await gather(tabs, 2)) as [Room, Room];
    a.presence.set({ name: 'Ann' });
    b.presence.set({ name: 'Ben' });
    await tabs.until(() => names(a).length === 1, 'the other');
    const left: string[] = [];
    a.presence.on('leave', ({ value }) => left.push(value.name));
    a.close();
    expect([a.presence.self, a.presence.others, a.presence.all]).toEqual([null, [], []]);
    expect(() => a.presence.set({ name: 'Ann' })).toThrow(expect.objectContaining({ code: 'CLOSED' }));
    // Clearing the value after closing does not throw, so late cleanup code is safe.
    a.presence.set(null);
    await tabs.pass(10);
    expect(left).toEqual(['Ben']);
    await tabs.until(() => names(b).length === 0, 'the other to see it');
    b.presence.set(null);
    let calls = 0;
    b.presence.subscribe(() => calls++);
    await tabs.pass(10);
    calls = 0;
    b.close();
    await tabs.pass(10);
    expect(calls).toBe(0);
  });

  test('of a member disappears when it stops because it lost its store', async () => {
    const tabs = new Tabs();
    const [a, b] = (await gather(tabs, 2)) as [Room, Room];
    await tabs.until(() => a.status().member.role === 'leader', 'a leader');
    b.presence.set({ name: 'Ben' });
    await tabs.until(() => names(a).length === 1, 'the other');
    // Another host takes over its store, so the next write fails.
    const store = tabs.databases[1]?.storage(b.id);
    await new Promise((done) => store?.load(done));
    void a.propose('x').catch(() => undefined);
    await tabs.until(() => b.status().phase === 'stopped', 'the end of the member');
    await tabs.until(() => names(a).length === 0, 'it to be gone');
    expect(b.presence.self).toBeNull();
  });
});

describe('a presence value', () => {
  const alone = async (): Promise<Room> => {
    const [group] = (await gather(new Tabs(), 1)) as [Room];
    return group;
  };
  const any = async (): Promise<Presence<unknown>> => {
    const { groups } = await new Tabs().gather(1);
    const [group] = groups as [Group<string[], string, number>];
    return group.presence;
  };
  const code = (expected: string) => expect.objectContaining({ code: expected, outcome: 'not-done' }) as Error;

  test('is copied when it is set, and frozen', async () => {
    const { presence } = await alone();
    const given = { name: 'Ann' };
    presence.set(given);
    given.name = 'somebody else';
    expect(presence.self).toEqual({ name: 'Ann' });
    expect(Object.isFrozen(presence.self)).toBe(true);
  });

  test('is plain data of at most 4 KiB that matches the schema', async () => {
    const { presence } = await alone();
    presence.set({ name: 'Ann' });
    expect(() => presence.set({ name: 'x'.repeat(4096) })).toThrow(code('TOO_LARGE'));
    expect(() => presence.set({ name: 5 } as never)).toThrow(/the value\.name: /);
    expect(() => presence.set(undefined as never)).toThrow(code('INVALID_ARGUMENT'));
    expect(presence.self).toEqual({ name: 'Ann' });

    const unchecked = await any();
    for (const odd of [() => 1, Symbol('s'), 1n, new Map(), { deep: new Set() }, undefined]) {
      expect(() => unchecked.set(odd)).toThrow(code('INVALID_ARGUMENT'));
    }
    unchecked.set('x'.repeat(4093));
    expect(() => unchecked.set('x'.repeat(4094))).toThrow(code('TOO_LARGE'));
    for (const fine of [0, false, '', [1, { a: null }], Uint8Array.of(1), new Date(5)]) {
      unchecked.set(fine);
      expect(unchecked.self).toEqual(fine);
    }
  });

  test('is updated field by field; an undefined field is removed', async () => {
    const { presence } = await alone();
    expect(() => presence.update({ x: 1 })).toThrow(code('INVALID_ARGUMENT'));
    presence.set({ name: 'Ann', x: 1 });
    presence.update({ x: 2 });
    expect(presence.self).toEqual({ name: 'Ann', x: 2 });
    presence.update({ x: undefined });
    expect(presence.self).toEqual({ name: 'Ann' });
    expect(() => presence.update({ name: undefined } as never)).toThrow(code('INVALID_ARGUMENT'));
    const unchecked = await any();
    unchecked.set([1]);
    expect(() => unchecked.update({ a: 1 })).toThrow(code('INVALID_ARGUMENT'));
  });
});

describe('a presence definition', () => {
  test('hides values that fail its schema, lists them in presence.invalid, and accepts later valid values', async () => {
    const tabs = new Tabs();
    const a = await tabs.opened(
      tabs.open(0).create(list, signalingUrl, { presence: definePresence({ schema: cursor }) }),
    );
    const b = await tabs.opened(tabs.open(1).join(list, decodeInvite(a.invite)));
    const invalid = (): string[] => a.presence.invalid.map(({ member, reason }) => `${member} ${reason}`);
    let calls = 0;
    a.presence.select((snapshot) => snapshot.invalid).subscribe(() => calls++);
    a.presence.set({ name: 'Ann' });
    const { all } = a.presence;
    b.presence.set({ name: 5 });
    await tabs.until(() => invalid().length === 1, 'the report');
    await tabs.until(() => calls === 2, 'the second call');
    expect(a.presence.all).toBe(all);
    expect(invalid()[0]).toMatch(`${b.memberId} the value.name: `);
    expect(a.presence.others).toEqual([]);
    b.presence.set({ name: 'Ben', added: 'by a newer version of the application' });
    await tabs.until(() => a.presence.others.length === 1, 'a matching value');
    expect(a.presence.others[0]?.value).toEqual({ name: 'Ben' });
    expect(invalid()).toEqual([]);
    b.presence.set('something else');
    await tabs.until(() => a.presence.others.length === 0, 'it to be gone');
    expect(invalid()).toHaveLength(1);
    b.close();
    await tabs.until(() => invalid().length === 0, 'the report to be gone');
  });

  test('truncates the reason for a validation failure to 300 characters', async () => {
    const tabs = new Tabs();
    const strict = z.object({ name: z.string() }).strict();
    const a = await tabs.opened(
      tabs.open(0).create(list, signalingUrl, { presence: definePresence({ schema: strict }) }),
    );
    const b = await tabs.opened(tabs.open(1).join(list, decodeInvite(a.invite)));
    b.presence.set({ name: 'Ben', ['x'.repeat(4000)]: 1 });
    await tabs.until(() => a.presence.invalid.length === 1, 'the report');
    expect(a.presence.invalid[0]?.reason).toHaveLength(300);
  });

  test('infers the value type from Zod, Valibot and ArkType schemas, and unknown without a schema', () => {
    expectTypeOf(definePresence({ schema: cursor })).toExtend<{ ttlMs: number }>();
    const open = <Value>(_: PresenceDefinition<Value>): Group<string[], string, number, Value> => undefined as never;
    expectTypeOf(open(definePresence({ schema: cursor }))).toEqualTypeOf<Room>();
    expectTypeOf(open(definePresence({ schema: v.object({ x: v.number() }) }))).toEqualTypeOf<
      Group<string[], string, number, { x: number }>
    >();
    expectTypeOf(open(definePresence({ schema: type({ x: 'number' }) }))).toEqualTypeOf<
      Group<string[], string, number, { x: number }>
    >();
    // @ts-expect-error an unchecked value has no type
    definePresence<'typing' | 'idle'>({ ttlMs: 5000 });
    expectTypeOf(open(definePresence({ ttlMs: 5000 }))).toEqualTypeOf<Group<string[], string, number>>();
    expectTypeOf<Presence<Cursor>['set']>().parameter(0).toEqualTypeOf<Cursor | null>();
    expectTypeOf<Presence<Cursor>['others'][number]['value']>().toEqualTypeOf<Cursor>();
    // Code that does not use presence accepts a group with any.
    const take = (_: Group<string[], string, number>): void => undefined;
    expectTypeOf(take).toBeCallableWith(undefined as unknown as Room);
  });

  test.each([
    { updatesPerSecond: 0 },
    { updatesPerSecond: 61 },
    { updatesPerSecond: Number.NaN },
    { ttlMs: 999 },
    { ttlMs: 300_001 },
    { ttlMs: 1500.5 },
  ])('rejects the out-of-range option %o', (options) => {
    expect(() => definePresence(options)).toThrow(expect.objectContaining({ code: 'INVALID_ARGUMENT' }));
  });
});

describe('a host with an invite', () => {
  const sent = (received: readonly Uint8Array[]): unknown[] =>
    received.map((frame) => decodeFrame(frame).message).filter(({ kind }) => kind === 'Presence');

  test('that is read-only can publish a presence value and receive those of other members', async () => {
    const tabs = new Tabs();
    const [a] = (await gather(tabs, 1)) as [Room];
    a.presence.set({ name: 'Ann' });
    const { state, member, received } = await intruder(tabs, a.readOnlyInvite);
    await tabs.until(() => sent(received).length === 1, 'what is shown');
    const frame = { kind: 'Presence', from: member, to: a.memberId, run: 1, version: 1, ttlMs: 30_000 } as const;
    state.link?.send(encodeFrame(a.id, { ...frame, value: encodeBounded({ name: 'reader' }) }), 'control');
    await tabs.until(() => names(a).length === 1, 'the reader');
    expect(names(a)).toEqual(['reader']);
    expect(state.refusals).toEqual([]);
  });

  test('that floods is disconnected, and its last accepted value disappears', async () => {
    const tabs = new Tabs();
    const [a] = (await gather(tabs, 1)) as [Room];
    const { state, member } = await intruder(tabs, a.invite);
    for (let version = 1; version <= 400; version++) {
      const value = encodeBounded({ name: `${version}` });
      const frame = { kind: 'Presence', from: member, to: a.memberId, run: 1, version, ttlMs: 300_000, value } as const;
      state.link?.send(encodeFrame(a.id, frame), 'control');
    }
    await tabs.until(() => state.isClosed, 'the end of the link');
    await tabs.until(() => names(a).length === 0, 'what he showed to be gone');
  });

  test('that impersonates another member is disconnected', async () => {
    const tabs = new Tabs();
    const [a, b] = (await gather(tabs, 2)) as [Room, Room];
    const { state } = await intruder(tabs, a.invite);
    const frame = { kind: 'Presence', from: b.memberId, to: a.memberId, run: 1, version: 1, ttlMs: 30_000 } as const;
    for (let i = 0; i < 10; i++) {
      state.link?.send(encodeFrame(a.id, { ...frame, value: encodeBounded({ name: 'not Ben' }) }), 'control');
    }
    await tabs.until(() => state.isClosed, 'the end of the link');
    expect(names(a)).toEqual([]);
  });

  test.each([
    ['is newer may send unknown message types', 1, false],
    ['is not newer is disconnected for sending unknown message types', 0, true],
  ])('whose code %s', async (_, more, isPutOut) => {
    const tabs = new Tabs();
    const [a] = (await gather(tabs, 1)) as [Room];
    const { state } = await intruder(tabs, a.invite, wireMinor + more);
    for (let i = 0; i < 20; i++) state.link?.send(encode([wireMajor, a.id, 9999, 'news']), 'control');
    await tabs.pass(100);
    expect(state.isClosed).toBe(isPutOut);
  });
});

test('a slow link skips intermediate presence values and receives the newest', async () => {
  const tabs = new Tabs();
  const [a] = (await gather(tabs, 1)) as [Room];
  const { received } = await intruder(tabs, a.invite);
  tabs.delayMs = 500;
  for (let x = 0; x < 500; x++) {
    a.presence.set({ name: 'x'.repeat(4050), x });
    await tabs.pass(10);
  }
  await tabs.pass(2000);
  const shown = received.map((frame) => decodeFrame(frame).message).filter((message) => message.kind === 'Presence');
  // In five seconds there was room for ten frames with half a second of delay each, not for a hundred updates.
  expect(shown.length).toBeLessThanOrEqual(12);
  expect(shown.length).toBeGreaterThanOrEqual(9);
  expect(decodePlain(shown.at(-1)?.value ?? new Uint8Array())).toMatchObject({ x: 499 });
});
