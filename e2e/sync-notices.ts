/** A notice of each kind with its English text, as plain data that a test can pass to `pages/sync-view.ts`. */
import { textsOf } from '../src/sync/english-texts.ts';
import type { SyncQuestion } from '../src/sync/texts.ts';
import type { NoticeAction, SyncNotice, SyncStatus } from '../src/sync/types.ts';

type PlainAction = Omit<NoticeAction, 'run'>;
type PlainNotice = Omit<SyncNotice, 'actions'> & { readonly actions: readonly PlainAction[] };
export type PlainStatus = Omit<SyncStatus, 'notices'> & { readonly notices: readonly PlainNotice[] };

const texts = textsOf({ noun: 'list' });

export const statusOf = (state: SyncStatus['state'], ...notices: readonly PlainNotice[]): PlainStatus => ({
  state,
  notices,
  labels: texts.labels,
});

export const notice = (kind: string, text: string, ...actions: readonly PlainAction[]): PlainNotice => ({
  id: kind,
  kind,
  text,
  actions,
});

function question([label, ...rest]: SyncQuestion): PlainAction {
  return { label, tone: 'danger', confirm: { paragraphs: rest.slice(0, -1), label: rest.at(-1) ?? '' } };
}

export const refused = (quote: string): PlainNotice => ({
  ...notice(
    'refused',
    texts.refused('The list is full.'),
    { label: 'Try again', tone: 'primary' },
    { label: 'Discard' },
  ),
  id: quote,
  quote,
});

export const missing: PlainNotice = notice('status', 'Waiting for Ann', question(texts.recover('Ann')));

export const lost: PlainNotice = {
  ...notice('lost', texts.lost, { label: texts.addLost, tone: 'primary' }, question(texts.discardLost)),
  choices: [
    { id: 'a', label: 'Carla Mendes' },
    { id: 'b', label: 'Dev Patel', doubt: texts.doubtful },
  ],
};

const discard: PlainAction = { label: texts.discard };

const draft = (text: string, ...actions: readonly PlainAction[]): PlainNotice => ({
  ...notice('draft', text, ...actions),
  id: text,
});

const summary: PlainNotice = {
  ...notice('summary', texts.manyRefused(2), { label: texts.retryAll, tone: 'primary' }, question(texts.discardAll(2))),
  list: { kind: 'refused', showMore: texts.showMore },
};

export const everyKind: PlainStatus = statusOf(
  'problem',
  missing,
  { ...notice('error', 'Enter a name.', { label: texts.ok }), quote: 'Two seats' },
  { ...notice('unstored', texts.unstored), quote: 'Eva Novak' },
  notice('address', texts.lastGroupGone, { label: texts.dismiss }),
  notice('update', texts.available, { label: texts.reload, tone: 'primary' }),
  notice('size', texts.size(85)),
  notice('clock', texts.wrongClock(7_200_000), { label: texts.dismiss }),
  { ...notice('waiting', texts.waits, discard), quote: 'Femi Ade' },
  lost,
  refused('W'.repeat(100)),
  {
    ...notice(
      'refused',
      texts.refused('Court 1 is taken.'),
      { label: texts.edit, tone: 'primary' },
      { label: 'Try again' },
      discard,
    ),
    quote: 'Hana on court 1',
  },
  summary,
  { ...draft(texts.editing('Court 2 is taken'), discard), quote: 'Ivo on court 2' },
  { ...draft(texts.draftWithoutField, discard), quote: 'Bring the nets' },
  { ...draft(texts.draftOfClosedForm, { label: texts.edit, tone: 'primary' }, discard), quote: 'Court 2 on Friday' },
  draft(texts.draftLeftover('Vegetarian'), discard),
  draft(texts.draftStale('Summer party'), { label: texts.saveDraft }, discard),
  draft(texts.draftUnstored),
  notice('result', 'Gus is on the waiting list.', { label: texts.ok }),
  notice('future', 'A kind of a later release.'),
);
