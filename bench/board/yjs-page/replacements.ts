/** Replaces each module through which the starter's columns would load Flotilla. The cards come from Yjs instead. */
import { useSyncExternalStore } from 'react';
import { IndexeddbPersistence } from 'y-indexeddb';
import { WebsocketProvider } from 'y-websocket';
import * as Y from 'yjs';

type Card = Readonly<Record<string, unknown>>;
type Columns = Readonly<Record<string, readonly Card[]>>;

export const columnIds: readonly string[] = ['todo', 'doing', 'done'];
export const columnRules: object = { todo: { name: 'To do' }, doing: { name: 'Doing' }, done: { name: 'Done' } };
export const maxTextLength = 1000;

// This page only reads.
const nothing = (): null => null;
const empty = (): object => ({});
export { empty as useDraft, empty as useSync, empty as useVersions };
export { nothing as Cursors, nothing as findCard, nothing as isComposing, nothing as usePredictions };

const { server = '', room = '' } = Object.fromEntries(new URLSearchParams(location.search));
const doc = new Y.Doc();
export const providers: readonly object[] = [
  new IndexeddbPersistence(room, doc),
  new WebsocketProvider(server, room, doc),
];

/** An unchanged card keeps its object, so that `memo` skips it as it does in the starter. */
const cards = new WeakMap<Y.Map<string>, Card>();
let columns: Columns | null = null;
doc.on('update', () => (columns = null));

function cardOf(map: Y.Map<string>): Card {
  const known = cards.get(map);
  const card = known !== undefined && known.text === map.get('text') ? known : map.toJSON();
  cards.set(map, card);
  return card;
}

const read = (): Columns =>
  (columns ??= Object.fromEntries(columnIds.map((id) => [id, doc.getArray<Y.Map<string>>(id).map(cardOf)])));

function subscribe(changed: () => void): () => void {
  doc.on('update', changed);
  return () => doc.off('update', changed);
}

export const useReplicated = (): Columns => useSyncExternalStore(subscribe, read);
