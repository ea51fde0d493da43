/** Asks the user about a personal link, and remembers her answers for one opening call. */
import { RaftError } from '../../../errors.ts';
import type { ConfirmLink, LinkQuestion } from '../../../group/personal-links.ts';
import { type GroupKeys, wasRemoved } from '../../../identity/stored-keys.ts';

export type Question = Omit<LinkQuestion, 'signal'>;

/** @param hasDrafts whether the browser has drafts, which can outlast its record */
export function enrolQuestion(
  user: Question['user'],
  dropsBrowser: boolean,
  keys: GroupKeys | undefined,
  hasDrafts = false,
): Question {
  const name = user.name === '' ? "this link's user" : user.name;
  const paragraphs = [
    'Continue only if this is your own personal link. Anyone who uses this browser can then act as you.',
  ];
  if (wasRemoved(keys)) {
    paragraphs.push('This browser was removed earlier. Any changes that it had not saved are discarded.');
  } else if (keys?.isOut === true || hasDrafts) {
    paragraphs.push('If another member has left unsaved text in this browser, that text is deleted.');
  }
  if (dropsBrowser) {
    paragraphs.push('You have too many devices, so an old one is removed. That also ends all shared invite links.');
  }
  return { kind: 'enrol', user, source: null, paragraphs, label: `Use this browser as ${name}` };
}

const topicOf = ({ kind, user, source }: Question): string => JSON.stringify([kind, user.id, source?.id]);

export class LinkQuestions {
  readonly #confirm: ConfirmLink;
  readonly #answers = new Map<string, boolean>();

  /** @throws RaftError NOT_SUPPORTED */
  constructor(confirm: ConfirmLink | undefined) {
    if (confirm === undefined) {
      throw new RaftError('NOT_SUPPORTED', 'a personal link needs a confirmation: pass `confirmLink`');
    }
    this.#confirm = confirm;
  }

  /** Returns undefined until she has answered. An answer about a recovery holds only for its source. */
  answerTo(question: Question): boolean | undefined {
    return this.#answers.get(topicOf(question));
  }

  /** Returns whether she has confirmed, and uses that consent up. */
  takeConsent(question: Question): boolean {
    return this.answerTo(question) === true && this.#answers.delete(topicOf(question));
  }

  /**
   * Resolves when she has answered, or the question is obsolete.
   * @param whenObsolete must also resolve once `isOver` returns true
   */
  async ask(question: Question, whenObsolete: (isOver: () => boolean) => Promise<void>): Promise<void> {
    const obsolete = new AbortController();
    const confirm = this.#confirm;
    const state = { isOver: false };
    const answer = async (): Promise<void> => {
      const given: unknown = await confirm({ ...question, signal: obsolete.signal });
      if (!state.isOver) this.#answers.set(topicOf(question), given === true);
    };
    try {
      await Promise.race([answer(), whenObsolete(() => state.isOver)]);
    } finally {
      state.isOver = true;
      if (this.answerTo(question) === undefined) obsolete.abort();
    }
  }
}
