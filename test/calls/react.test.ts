/** Every hook of `flotilla/react` with arbitrary arguments, rendered once. */
import { createElement, type ReactNode } from 'react';
import { renderToStaticMarkup } from 'react-dom/server';
import { expect, test } from 'vitest';
import { definePresence } from '../../src/index.ts';
import * as hooks from '../../src/react/index.ts';
import { list, Tabs } from '../host/tabs.ts';
import { type Call, callsOf, judgeCall } from './hostile.ts';

const { groups } = await new Tabs().gather(1);
const [group] = groups;
if (group === undefined) throw new Error('no group');

const ofHooks: Readonly<Record<string, Call>> = {
  hooksFor: { right: [list, definePresence({})] },
  useConnection: { right: [() => 1] },
  useGroup: { right: [] },
  useOpenGroup: { right: [() => Promise.resolve(group), 'key'] },
  usePending: { right: [] },
  usePendingInOtherTabs: { right: [] },
  usePredictions: { right: [() => 1] },
  usePresence: { right: [] },
  useReplicated: { right: [() => 1, { isEqual: Object.is, optimistic: true }] },
  useSyncStatus: { right: [group, { noun: 'list', describe: () => 'x', texts: { discard: 'Drop' }, upgrade: false }] },
  useUsers: { right: [] },
  useVersions: { right: [] },
};

test('the table of fuzzed calls covers every hook', () => {
  expect(callsOf({ ...hooks }).map(([name]) => name)).toEqual(['GroupProvider', ...Object.keys(ofHooks)]);
});

const known = new Map(callsOf({ ...hooks }));

/** Calls a hook in a component, with or without a provider. */
const rendered = (name: string, isProvided: boolean): object => ({
  [name]: (...given: unknown[]): string => {
    function Component(): ReactNode {
      known.get(name)?.(...given);
      return null;
    }
    const component = createElement(Component);
    return renderToStaticMarkup(
      isProvided ? createElement(hooks.GroupProvider, { group: group as never }, component) : component,
    );
  },
});

test.each(Object.entries(ofHooks))('%s returns a result or throws a RaftError', async (name, call) => {
  await judgeCall(rendered(name, true), name, call, 100);
  await judgeCall(rendered(name, false), name, call, 10);
});

test('GroupProvider accepts a group, or throws a RaftError', async () => {
  const provide = (given: never): string => renderToStaticMarkup(createElement(hooks.GroupProvider, { group: given }));
  await judgeCall({ provide }, 'provide', { right: [group] }, 100);
});
