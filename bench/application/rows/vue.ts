/** The list in Vue. */
import { computed, createApp, defineComponent, h, type Ref, shallowRef } from 'vue';
import * as flotilla from '../../../src/vue/index.ts';
import { type Hook, isPending, isVisited, textOf, type View } from './view.ts';

export const vue: View = (target, { group, plain, hook, rows }) => {
  const board = shallowRef(plain.getSnapshot());
  const unsubscribe = plain.subscribe((next) => (board.value = next));
  const hooks: Record<Hook, (row: () => number) => Readonly<Ref<unknown>>> = {
    plain: (row) => computed(() => textOf(board.value, row())),
    state: (row) => flotilla.useReplicated(group, { select: (state) => textOf(state, row()), optimistic: true }),
    predictions: (row) => flotilla.usePredictions(group, (all) => isPending(all, row())),
    presence: (row) => flotilla.usePresence(group, (presence) => isVisited(presence, row())),
    connection: () => flotilla.useConnection(group, (status) => status.phase),
    users() {
      const { people } = flotilla.useUsers(group);
      return computed(() => people.value.length);
    },
    status() {
      const sync = flotilla.useSyncStatus(group);
      return computed(() => sync.value.canUndo);
    },
  };
  const Row = defineComponent(
    (props: { readonly row: number }) => {
      const shown = hooks[hook](() => props.row);
      return () => h('i', String(shown.value));
    },
    { props: ['row'] },
  );
  const app = createApp(() => rows.map((row) => h(Row, { row, key: row })));
  app.mount(target);
  return () => {
    app.unmount();
    unsubscribe();
  };
};
