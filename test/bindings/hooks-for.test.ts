/** `hooksFor` in the three bindings, and the types that the directly exported hooks keep. */
import { createElement } from 'react';
import { renderToStaticMarkup } from 'react-dom/server';
import { render } from 'svelte/server';
import { describe, expect, expectTypeOf, onTestFinished, test, vi } from 'vitest';
import { createSSRApp, getCurrentInstance, h } from 'vue';
import { renderToString } from 'vue/server-renderer';
import { z } from 'zod';
import { defineMachine, definePresence, developmentMode, type Group, type PendingCommand } from '../../src/index.ts';
import * as react from '../../src/react/index.ts';
import * as svelte from '../../src/svelte/index.ts';
import * as vue from '../../src/vue/index.ts';
import { list, type List, listCalled, signalingUrl, Tabs } from '../host/tabs.ts';

const cursor = definePresence({ schema: z.object({ x: z.number() }) });
const counter = defineMachine({
  name: 'counter',
  initial: { count: 0 },
  apply: ({ count }, step: 1 | -1) => ({ state: { count: count + step }, result: 'done' as const }),
});
type Counter<Value = unknown> = Group<{ count: number }, 1 | -1, 'done', Value>;
type Pending = readonly PendingCommand<1 | -1, 'done'>[];

/** Returns the length of the group's state, as a child component renders it with the hooks for a machine. */
type Render = (group: List, machine: typeof list) => Promise<string>;

const inReact: Render = (group, machine) => {
  const { GroupProvider, useReplicated } = react.hooksFor(machine);
  const Child = (): number => useReplicated((state) => state.length);
  return new Promise((done) =>
    done(renderToStaticMarkup(createElement(GroupProvider, { group }, createElement(Child)))),
  );
};

const inVue: Render = (group, machine) => {
  const { provideGroup, useGroup } = vue.hooksFor(machine);
  const Child = {
    setup() {
      const length = vue.useReplicated(useGroup(), { select: (state) => state.length });
      return () => String(length.value);
    },
  };
  const setup = () => {
    provideGroup(group);
    return () => h(Child);
  };
  const app = createSSRApp({ setup });
  return new Promise((resolve, reject) => {
    // Without a handler, Vue would keep a component that throws as its current instance, also in later test files.
    app.config.errorHandler = reject;
    renderToString(app).then(resolve, reject);
  });
};

const inSvelte: Render = (group, machine) => {
  const { provideGroup, useGroup } = svelte.hooksFor(machine);
  return new Promise((done) => {
    const component = (): object => {
      provideGroup(group);
      done(String(svelte.useReplicated(useGroup(), { select: (state) => state.length }).current));
      return {};
    };
    expect(render(component, { context: new Map() }).head).toBe('');
  });
};

async function groupOf(machine: typeof list): Promise<List> {
  const tabs = new Tabs();
  const group = await tabs.opened(tabs.open(0).create(machine, signalingUrl));
  await tabs.outcome(group.propose('one'));
  return group;
}

describe.each([
  ['React', inReact],
  ['Vue', inVue],
  ['Svelte', inSvelte],
])('%s', (_, show) => {
  test('accepts the machine after it is defined again, and refuses another', async () => {
    const group = await groupOf(list);
    expect(await show(group, listCalled(list.name))).toBe('1');
    await expect(show(group, listCalled('other'))).rejects.toMatchObject({ code: 'WRONG_MACHINE' });
    expect(getCurrentInstance()).toBeNull();
  });

  test('accepts a group that runs the machine in development mode', async () => {
    vi.stubEnv('NODE_ENV', 'development');
    onTestFinished(() => void vi.unstubAllEnvs());
    const machine = listCalled('edited');
    expect(await show(await groupOf(developmentMode(machine)), machine)).toBe('1');
  });
});

// The compiler checks the following components. They never run.

test('React hooks have the types of the machine', () => {
  const { GroupProvider, useGroup, usePending, usePresence, useReplicated } = react.hooksFor(counter, cursor);
  expectTypeOf((other: List) => {
    expectTypeOf(useGroup()).toEqualTypeOf<Counter<{ x: number }>>();
    expectTypeOf(react.hooksFor(counter).useGroup()).toEqualTypeOf<Counter>();
    expectTypeOf(useReplicated()).toEqualTypeOf<{ count: number }>();
    expectTypeOf(useReplicated(undefined, { optimistic: true })).toEqualTypeOf<{ count: number }>();
    expectTypeOf(useReplicated(({ count }) => [count], { isEqual: (a, b) => a[0] === b[0] })).toEqualTypeOf<number[]>();
    expectTypeOf(usePending()).toEqualTypeOf<Pending>();
    expectTypeOf(usePresence()).toEqualTypeOf<react.PresenceView<{ x: number }>>();
    // @ts-expect-error -- not a command of the machine
    void useGroup().propose(2);
    // @ts-expect-error -- not the state of the machine
    useReplicated((state: string) => state);
    // @ts-expect-error -- a group of another machine
    GroupProvider({ group: other });
  }).toBeFunction();
});

test('Vue and Svelte hooks have the types of the machine', () => {
  const ofVue = vue.hooksFor(counter, cursor);
  const ofSvelte = svelte.hooksFor(counter, cursor);
  expectTypeOf((open: () => Promise<Counter<{ x: number }>>, other: List) => {
    ofVue.provideGroup(vue.useOpenGroup(open));
    ofSvelte.provideGroup(svelte.useOpenGroup(open));
    expectTypeOf(ofVue.useGroup().value).toEqualTypeOf<Counter<{ x: number }> | undefined>();
    expectTypeOf(ofSvelte.useGroup().current).toEqualTypeOf<Counter<{ x: number }> | undefined>();
    expectTypeOf(vue.useReplicated(ofVue.useGroup()).value).toEqualTypeOf<{ count: number } | undefined>();
    expectTypeOf(svelte.useReplicated(ofSvelte.useGroup()).current).toEqualTypeOf<{ count: number } | undefined>();
    expectTypeOf(vue.usePending(ofVue.useGroup()).value).toEqualTypeOf<Pending>();
    expectTypeOf(svelte.usePending(ofSvelte.useGroup()).current).toEqualTypeOf<Pending>();
    // @ts-expect-error -- a group of another machine
    ofVue.provideGroup(other);
    // @ts-expect-error -- a group of another machine
    ofSvelte.provideGroup(other);
  }).toBeFunction();
});

test('the directly exported hooks keep their type parameters and inferred types', () => {
  type Unknown = Group<unknown, unknown, unknown>;
  expectTypeOf(() => {
    expectTypeOf(react.useGroup()).toEqualTypeOf<Unknown>();
    expectTypeOf(react.useGroup<{ count: number }, 1 | -1, 'done'>()).toEqualTypeOf<Counter>();
    expectTypeOf(react.useReplicated()).toBeUnknown();
    expectTypeOf(react.useReplicated<string>()).toBeString();
    expectTypeOf(react.useReplicated((state: string) => state.length)).toBeNumber();
    expectTypeOf(react.usePending<1 | -1, 'done'>()).toEqualTypeOf<Pending>();
    expectTypeOf(vue.useGroup().value).toEqualTypeOf<Unknown | undefined>();
    expectTypeOf(vue.useGroup<{ count: number }, 1 | -1, 'done'>().value).toEqualTypeOf<Counter | undefined>();
    expectTypeOf(svelte.useGroup().current).toEqualTypeOf<Unknown | undefined>();
    expectTypeOf(svelte.useGroup<{ count: number }, 1 | -1, 'done'>().current).toEqualTypeOf<Counter | undefined>();
  }).toBeFunction();
});
