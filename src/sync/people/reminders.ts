/** Remembers, for all tabs, how a user has answered the reminders about her links. It never holds a link. */
import { remindersKey } from '../../browser/kept-text.ts';
import { isHostId, type PersonId } from '../../ids.ts';
import type { SyncContext } from '../context.ts';

/** Other code may have overwritten the item, so values are only compared. A write keeps unknown keys. */
interface Answers {
  readonly user?: unknown;
  /** The device id of the personal link that she has saved. */
  readonly saved?: unknown;
  /** The link that this browser has shown, until she confirms it. Null if its last creation has shown none. */
  readonly shown?: unknown;
  /** The first link of hers that this browser has found in the group, without having shown it. */
  readonly listed?: unknown;
  /** The last news about an ended or unfinished link that she has dismissed. */
  readonly told?: unknown;
  /** Whether she has saved a change in this browser. It is not recorded with `offerLinks: false`. */
  readonly hasContributed?: unknown;
  /** Whether she has declined the offer of a link. */
  readonly isDeclined?: unknown;
  /** Whether the notice about her other browsers is `due`, or she has been `told`. */
  readonly browsers?: unknown;
  /** The date at which she pressed "Later". */
  readonly postponedAt?: unknown;
  /** The id of the invite for which she has declined a replacement. */
  readonly declinedInvite?: unknown;
  /** Her last restriction of each kind, and whether it has come into force. A snapshot does not tell that. */
  readonly restrictions?: unknown;
  /** The ids of her last links. The group does not record whose an ended link was. */
  readonly ownLinks?: unknown;
  /** The entries that have ended her last links. A recovery can drop them. */
  readonly linkEnds?: unknown;
  /** The ended link of hers that somebody has used. */
  readonly usedLink?: unknown;
}

/** Records that the browser's next user has the link with this id, because the switch to her has used it. */
export function rememberLink({ group, host, environment }: SyncContext, user: PersonId, saved: string): void {
  const answers: Answers = { user, saved, ...(isHostId(saved) && { browsers: 'due' }) };
  if (host.table !== undefined) environment.localStorage.set(remindersKey(group.id), JSON.stringify(answers));
}

export class Reminders {
  readonly #context: SyncContext;
  readonly #key: string;
  /** The answers that could not be stored. */
  #unstored: Answers | null = null;

  constructor(context: SyncContext) {
    this.#context = context;
    this.#key = remindersKey(context.group.id);
    context.environment.listen((event) => {
      if (event.kind === 'storage' && event.key === this.#key) context.changed();
    }, context.signal);
  }

  read(): Answers {
    const answers = this.#unstored ?? this.#readStored();
    return answers.user === this.#context.group.me?.id ? answers : {};
  }

  write(change: Answers): void {
    const { group, host, environment } = this.#context;
    const answers = { ...this.read(), ...change, user: group.me?.id };
    const usesDisk = host.table !== undefined && group.status().stopped === null;
    this.#unstored = usesDisk && environment.localStorage.set(this.#key, JSON.stringify(answers)) ? null : answers;
  }

  #readStored(): Answers {
    try {
      return Object(JSON.parse(this.#context.environment.localStorage.get(this.#key) ?? '{}')) as Answers;
    } catch {
      return {};
    }
  }
}
