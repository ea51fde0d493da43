/** The list in React. */
import { createElement, memo, useSyncExternalStore } from 'react';
import { flushSync } from 'react-dom';
import { createRoot } from 'react-dom/client';
import { hooksFor, useConnection, useSyncStatus, useUsers } from '../../../src/react/index.ts';
import { machine } from '../rules.ts';
import { type Hook, isPending, isVisited, textOf, type View } from './view.ts';

const { GroupProvider, usePredictions, usePresence, useReplicated } = hooksFor(machine);

export const react: View = (target, { group, plain, hook, rows }) => {
  const hooks: Record<Hook, (row: number) => string | number | boolean | undefined> = {
    plain: (row) => useSyncExternalStore(plain.subscribe, () => textOf(plain.getSnapshot(), row)),
    state: (row) => useReplicated((board) => textOf(board, row), { optimistic: true }),
    predictions: (row) => usePredictions((all) => isPending(all, row)),
    presence: (row) => usePresence((presence) => isVisited(presence, row)),
    connection: () => useConnection((status) => status.phase),
    users: () => useUsers().people.length,
    status: () => useSyncStatus().canUndo,
  };
  const Row = memo(({ row }: { readonly row: number }) => createElement('i', null, String(hooks[hook](row))));
  const children = rows.map((row) => createElement(Row, { row, key: row }));
  const root = createRoot(target);
  flushSync(() => root.render(createElement(GroupProvider, { group }, children)));
  return () => root.unmount();
};
