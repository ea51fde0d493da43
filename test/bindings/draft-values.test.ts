/** `useDraftValues` on real drafts. `e2e/form-lists.spec.ts` renders such forms, also in Svelte and React. */
import { beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { createSSRApp, effectScope, h, type MaybeRefOrGetter, type Ref, shallowRef, watch } from 'vue';
import { renderToString } from 'vue/server-renderer';
import { applyEdit, initial, randomEdit, rowOf, type Values } from './form-edits.ts';
import { seededRandom } from '../../src/core/random.ts';
import type { SomeGroup } from '../../src/sync/context.ts';
import type { FormDraft } from '../../src/sync/drafts/form-types.ts';
import { formsOf } from '../../src/sync/tracker.ts';
import { useDraftValues } from '../../src/vue/index.ts';
import { listed, noticesOf, press, type TrackedTab, TrackedTabs } from '../sync/tracked-tabs.ts';

let tabs: TrackedTabs;
let tab: TrackedTab;
beforeEach(async () => {
  tabs = await TrackedTabs.start();
  tab = await tabs.open();
  return () => expect(tabs.errors).toEqual([]);
});

const settle = (): Promise<void> => tabs.time.pass(3000);
const draftOf = ({ group, page }: TrackedTab, name = 'order'): FormDraft<Values> =>
  formsOf(group as SomeGroup, page).of(name, {
    initial: { ...initial },
    edit: (command) => JSON.parse(String(command)) as Record<string, unknown>,
  }) as unknown as FormDraft<Values>;

function mounted(draft: MaybeRefOrGetter<FormDraft<Values>>): Ref<Values> {
  const scope = effectScope();
  onTestFinished(() => scope.stop());
  return scope.run(() => useDraftValues(draft)) ?? expect.unreachable();
}

test.each([1, 2, 3, 4])('two components and their draft equal a plain object, seed %i', async (seed) => {
  const random = seededRandom(seed);
  const draft = shallowRef(draftOf(tab));
  const forms = [mounted(draft), mounted(draft)] as const;
  let model = structuredClone(initial);
  async function reload(): Promise<void> {
    tab = await tabs.reload(tab);
    draft.value = draftOf(tab);
    await settle();
  }
  async function moveToOtherTab(): Promise<void> {
    const other = await tabs.open();
    draft.value = draftOf(other);
    await settle();
    expect(forms[0].value).toEqual(initial);
    tabs.crash(tab);
    tab = other;
    await settle();
  }
  function discard(): void {
    draft.value.discard();
    model = structuredClone(initial);
  }
  async function editRefused(): Promise<void> {
    const command = JSON.stringify(model);
    draft.value.discard();
    await settle();
    tabs.submitTooLate(tab, command);
    await tabs.untilListed(tab, command);
    await tabs.organize('open');
    await tabs.time.outcome(press(listed(tab)[0], 'Edit'));
  }
  const events: (() => Promise<void> | void)[] = [reload, moveToOtherTab, editRefused, discard];

  for (let round = 0; round < 8; round++) {
    for (let step = 0; step < 25; step++) {
      const edit = randomEdit(random, model);
      applyEdit(model, edit);
      applyEdit(forms[random.below(2) === 0 ? 0 : 1].value, edit);
      expect([draft.value.getSnapshot(), ...forms.map(({ value }) => value)]).toEqual([model, model, model]);
    }
    await settle();
    await events[(round + seed) % events.length]?.();
    await settle();
    expect(forms.map(({ value }) => value)).toEqual([model, model]);
  }
});

test('a list stays connected while another value changes, or a subscriber derives one from it', () => {
  const draft = draftOf(tab);
  const form = mounted(draft);
  draft.subscribe(({ rows }) => draft.set({ note: rows.map(({ name }) => name).join() }));
  const { rows } = form.value;
  rows.push(rowOf('Ann'), rowOf('Ben'), rowOf('Cy'));
  rows.reverse();
  expect(form.value.note).toBe('Cy,Ben,Ann');
  expect(draft.getSnapshot()).toEqual(form.value);
});

test("stores what the application's synchronous watcher changes while the form is filled", () => {
  const draft = draftOf(tab);
  const form = mounted(draft);
  const clearStreet = (): void => void (form.value.address.street = '');
  onTestFinished(watch(() => form.value.address.city, clearStreet, { flush: 'sync' }));
  draft.set({ address: { city: 'Oslo', street: 'Main' }, rows: [rowOf('Ann')] });
  expect(form.value).toEqual({ note: '', address: { city: 'Oslo', street: '' }, rows: [rowOf('Ann')] });
  expect(draft.getSnapshot()).toEqual(form.value);
});

test('stores a new object and a deleted value, and empties the form on `submit`', () => {
  const draft = draftOf(tab);
  const form = mounted(draft);
  form.value = Object.assign({ ...form.value, note: 'Late' }, { extra: 1, other: 2 });
  Reflect.deleteProperty(form.value, 'extra');
  expect(draft.getSnapshot()).toEqual({ ...initial, note: 'Late', other: 2 });
  draft.submit('Ann');
  expect(form.value).toEqual(initial);
});

describe('a bulk edit', () => {
  const rowsOf = (count: number) => Array.from({ length: count }, (_, i) => rowOf(String(i)));
  const reversed = rowsOf(100).toReversed();

  /** Reverses a list in place, which writes to every row. `stored` is a subscriber of the draft. */
  function afterReversal(count = 100) {
    const draft = draftOf(tab, `order ${count}`);
    draft.set({ rows: rowsOf(count) });
    const source = shallowRef(draft);
    const scope = effectScope();
    onTestFinished(() => scope.stop());
    const form = scope.run(() => useDraftValues(source)) ?? expect.unreachable();
    const stored = vi.fn<(values: Values) => void>();
    draft.subscribe(stored);
    form.value.rows.reverse();
    return { draft, form, source, scope, stored };
  }

  test('stores a long list no more often than a short one', async () => {
    const short = afterReversal(40);
    const long = afterReversal(400);
    await Promise.resolve();
    expect(long.stored.mock.lastCall?.[0].rows).toEqual(rowsOf(400).toReversed());
    expect(long.stored.mock.calls.length).toBe(short.stored.mock.calls.length);
    long.form.value.note = 'Later';
    expect(long.stored.mock.lastCall?.[0].note).toBe('Later');
  });

  const endings: Record<string, (edited: ReturnType<typeof afterReversal>) => unknown> = {
    'a read': ({ draft }) => draft.getSnapshot(),
    'a new subscriber': ({ draft }) => draft.subscribe(() => undefined),
    '`set`': ({ draft }) => draft.set({ note: 'Late' }),
    'an unmount': ({ scope }) => scope.stop(),
    'a change of the draft': ({ source }) => (source.value = draftOf(tab, 'other')),
  };
  test.for(Object.entries(endings))('is stored by %s in the same handler', ([, end]) => {
    const edited = afterReversal();
    end(edited);
    expect(edited.stored.mock.lastCall?.[0].rows).toEqual(reversed);
  });

  test.for(['submit', 'discard'] as const)('does not come back after `%s`', async (method) => {
    const { draft, form } = afterReversal();
    draft[method]('Ann');
    expect(form.value).toEqual(initial);
    await settle();
    expect([form.value, draft.getSnapshot()]).toEqual([initial, initial]);
  });

  test('reaches a second component at once', () => {
    const { draft, form } = afterReversal();
    const second = mounted(draft);
    expect(second.value.rows).toEqual(reversed);
    form.value.rows.reverse();
    expect(second.value.rows).toEqual(rowsOf(100));
  });

  test('by the draft shows all values, and stores what a synchronous watcher adds', () => {
    const draft = draftOf(tab);
    const form = mounted(draft) as Ref<Values & Record<string, unknown>>;
    const addNote = (): void => void (form.value.note = 'Filled');
    onTestFinished(watch(() => form.value.field99, addNote, { flush: 'sync' }));
    const fields = Object.fromEntries(Array.from({ length: 100 }, (_, i) => [`field${i}`, i]));
    draft.set(fields);
    expect(form.value).toEqual({ ...initial, ...fields, note: 'Filled' });
    expect(draft.getSnapshot()).toEqual(form.value);
  });
});

test('a late write to the values of the previous draft reaches no draft', () => {
  const name = shallowRef('first');
  const form = mounted(() => draftOf(tab, name.value));
  const previous = form.value;
  previous.note = 'First';
  name.value = 'second';
  previous.note = 'Late';
  expect(form.value).toEqual(initial);
  expect(['first', 'second'].map((each) => draftOf(tab, each).getSnapshot().note)).toEqual(['First', '']);
});

test('keeps saving after the end of another scope, which has changed the draft', () => {
  const name = shallowRef('first');
  const form = mounted(() => draftOf(tab, name.value));
  const picker = effectScope();
  picker.run(() => (name.value = 'second'));
  picker.stop();
  form.value.note = 'Late';
  expect(draftOf(tab, 'second').getSnapshot().note).toBe('Late');
});

test('renders on a server with or without a draft, and then unsubscribes', async () => {
  const draft = draftOf(tab);
  draft.set({ note: 'Late' });
  function setup() {
    const forms = [useDraftValues(draft), useDraftValues<Values, unknown, unknown>(() => undefined)];
    return () => h('p', forms.map(({ value }) => value?.note ?? 'Opening').join());
  }
  expect(await renderToString(createSSRApp({ setup }))).toBe('<p>Late,Opening</p>');
  await settle();
  // Only the draft of a closed form is quoted.
  expect(noticesOf(tab, 'draft')).toHaveLength(1);
});
