/** Binds random forms, and compares their drafts with the expected values and with the browser's `FormData`. */
import * as flotilla from '../../src/index.ts';
import { playPairs } from '../form-pairs.ts';
import { type Control, initialOf, randomControls, RandomForm, type Value } from '../random-form.ts';

type Values = Record<string, Value>;

export interface RandomForms {
  /** Edits and changes a form, and throws at the first disagreement. Only a form that `stays` keeps its draft. */
  play(seed: number, stays: boolean): Promise<Control[]>;
  /** Shows a form again after a reload, has it refused, and presses "Edit". */
  resume(seed: number, controls: Control[]): Promise<void>;
  /** Binds every type of control to every type of value. Returns the problems. */
  pairs(): Promise<string[]>;
}

const machine = flotilla.defineMachine({
  name: 'refusals',
  initial: 0,
  apply(_state, _values: Values): never {
    throw new Error('The court is taken.');
  },
});

const opened = (async () => {
  const options = { machine, iceServers: [], outbox: true };
  const [stored] = await flotilla.listGroups();
  const group = await (stored ? flotilla.openGroup({ ...options, id: stored.id }) : flotilla.createGroup(options));
  flotilla.showSyncStatus(flotilla.trackSync(group), document.querySelector('#status'));
  return group;
})();

/** Ignores the order of choices, and blank rows at the end. */
function normalized({ kind }: Control, value: unknown): string {
  if (!Array.isArray(value)) return JSON.stringify(value);
  return kind === 'rows' ? value.join().replace(/,+$/, '') : value.map(String).toSorted().join();
}

/** Returns what `FormData` has for a value, without the parts whose rows or choices have not arrived. */
function entriesOf({ kind, choices, rows }: Control, value: Value | undefined): string[] {
  const list = [value].flat().map(String);
  if (kind === 'flag') return value === true ? ['on'] : [];
  if (kind === 'rows') return Array.from({ length: rows }, (_, i) => list[i] ?? '');
  return ['text', 'typed', 'number'].includes(kind) ? list : list.filter((text) => choices.includes(text)).toSorted();
}

function disagreement(random: RandomForm, values: Values): string | undefined {
  const data = new FormData(random.form);
  for (const control of random.controls) {
    const { name, kind } = control;
    const found = `${kind} ${name} is ${JSON.stringify(values[name])}`;
    if (normalized(control, values[name]) !== normalized(control, control.value)) {
      return `${found}, not ${JSON.stringify(control.value)}`;
    }
    if (!random.isUsable(control)) continue;
    const shown = (data.getAll(name) as string[]).map((text) => (text === '1.50' ? '1.5' : text));
    const entries = JSON.stringify(kind === 'rows' ? shown : shown.toSorted());
    if (entries !== JSON.stringify(entriesOf(control, values[name]))) return `${found}, but the form has ${entries}`;
  }
  return undefined;
}

async function mount(seed: number, controls: Control[]) {
  const initial = Object.fromEntries(controls.map((control) => [control.name, initialOf(control)]));
  const draft = flotilla.formDraft(await opened, `form ${seed}`, { initial, edit: (values) => values });
  const random = new RandomForm(seed, controls);
  const holder = document.body.appendChild(document.createElement('div'));
  const parent = random.pick([true, false]) ? holder : holder.attachShadow({ mode: 'open' });
  const isBoundFirst = random.pick([true, false]);
  if (isBoundFirst) document.adoptNode(random.form);
  else random.attach(parent);
  const unbind = flotilla.bindForm(draft, random.form);
  if (isBoundFirst) random.attach(parent);
  await Promise.resolve();
  const unmount = (): void => {
    unbind();
    holder.remove();
  };
  return { draft, random, unmount };
}

async function until(problem: () => string | undefined): Promise<void> {
  const deadline = performance.now() + 30_000;
  while (problem() !== undefined) {
    if (performance.now() > deadline) throw new Error(problem());
    await new Promise(requestAnimationFrame);
  }
}

const randomForms: RandomForms = {
  async pairs() {
    const group = await opened;
    return playPairs((name, initial) => flotilla.formDraft(group, name, { initial }));
  },

  async play(seed, stays) {
    const { draft, random, unmount } = await mount(seed, randomControls(seed));
    const history: string[] = [];
    let problem: string | undefined;
    random.form.onsubmit = (event) => {
      event.preventDefault();
      problem = disagreement(random, draft.getSnapshot());
    };
    for (let i = 0; i < 60 && problem === undefined; i++) {
      const action = random.pick(['edit', 'edit', 'edit', 'change', 'change', 'change', 'change', 'other']);
      if (action === 'edit') history.push(random.edit());
      else if (action === 'change') history.push(random.change());
      else if (random.pick([true, true, false])) {
        const values = random.lateValues();
        history.push(`set ${JSON.stringify(values)}`);
        draft.set(values);
      } else {
        history.push('reset');
        for (const control of random.controls) control.value = initialOf(control);
        random.form.reset();
      }
      // These follow in the same task, before any observer is called.
      const next = random.pick(['submit', 'edit', 'wait', 'wait']);
      if (next === 'edit') history.push(`at once ${random.edit()}`);
      if (next === 'submit') {
        history.push('at once submit');
        random.submit();
      }
      for (let turn = 0; turn < 4; turn++) await Promise.resolve();
      problem ??= disagreement(random, draft.getSnapshot());
    }
    if (problem !== undefined) throw new Error(`seed ${seed}: ${problem}, after:\n${history.slice(-12).join('\n')}`);
    const [first] = random.controls;
    if (stays && first) draft.set({ [first.name]: (first.value = 'Half typed') });
    else draft.discard();
    unmount();
    return random.controls;
  },

  async resume(seed, controls) {
    const { draft, random, unmount } = await mount(seed, controls);
    await until(() => disagreement(random, draft.getSnapshot()));
    const values = draft.getSnapshot();
    draft.discard();
    await (await opened).propose(values).catch(() => undefined);
    const edit = () => [...document.querySelectorAll('button')].find(({ textContent }) => textContent === 'Edit');
    await until(() => (edit() ? undefined : 'there is no button "Edit"'));
    edit()?.click();
    await until(() => disagreement(random, draft.getSnapshot()));
    draft.discard();
    unmount();
  },
};

Object.assign(globalThis, { flotilla, opened, randomForms });
