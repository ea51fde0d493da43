/**
 * Adds the browser that has opened a personal link to the link's user. Each round reads the stored record and the table
 * again, and takes one step: it waits, asks, enrols or recovers. Nothing is proposed or stored before she confirms.
 * The enrolled id is the browser's own, so other tabs and repeated attempts cannot add a second device.
 */
import { isVoter } from '../../../core/configuration.ts';
import { RaftError } from '../../../errors.ts';
import type { FeatureContext } from '../../../host/feature-context.ts';
import { randomOf } from '../../../host/platform.ts';
import type { InviteKey } from '../../../identity/stored-keys.ts';
import type { GroupRecord } from '../../../storage/database.ts';
import { mayBeUnlisted } from '../joining-invite.ts';
import { newInviteKey } from '../keys/invite-key.ts';
import type { ReplicaView } from '../replica-view.ts';
import type { AccessTable } from '../table/access-table.ts';
import type { Operation } from '../table/operations.ts';
import { whyLinkEnded } from './ended-link.ts';
import { browserToDrop, enrolment, maxEnrolmentAttempts } from './link-devices.ts';
import { enrolQuestion, type LinkQuestions, type Question } from './link-questions.ts';
import { prepareRecovery, type VisitRecoveryInit } from './visit-recovery.ts';
import { openElsewhere, type VisitingBrowser } from './visiting-browser.ts';

/** How long a visit that has data waits for a quorum, before it relies on a table that may be stale. */
const quorumWaitMs = 5000;
/** The interval at which the stored record is read, because a database does not report the writes of other tabs. */
const recheckMs = 1000;
/** How many rounds another tab has to finish its own enrolment, or to stop. */
const maxBlockedRounds = 10;

/** The parts of a visit's features. */
export type VisitParts = Pick<VisitRecoveryInit, 'replica' | 'secrets' | 'generations'>;

interface VisitorInit extends VisitParts {
  readonly context: FeatureContext;
  readonly browser: VisitingBrowser;
  readonly questions: LinkQuestions;
}

type Progress = 'done' | 'again';

const declined = (): RaftError =>
  new RaftError('ABORTED', 'the user has declined to use the personal link in this browser', {
    userMessage: 'The personal link was not used. To use it in this browser, open it again.',
  });

export class Visitor {
  readonly #init: VisitorInit;
  readonly #replica: ReplicaView;
  #hasWaitedForQuorum = false;
  #refusals = 0;
  #blockedRounds = 0;

  constructor(init: VisitorInit) {
    this.#init = init;
    this.#replica = init.replica;
  }

  /** Resolves when the browser can open its own member. */
  async run(): Promise<void> {
    for (;;) {
      const stored = await this.#init.browser.record();
      if (!mayBeUnlisted(stored) || (await this.#step(stored)) === 'done') return;
    }
  }

  async #step(stored: GroupRecord | null): Promise<Progress> {
    const { context, browser, questions } = this.#init;
    const replica = this.#replica;
    const freshness = await this.#catchUp();
    context.replicas.checkOpen();
    const { table, member } = replica;
    if (member.halted !== null) throw member.halted;
    if (freshness === null || table === null) return 'again';
    const user = this.#userIn(table);
    const listedAs = table.authorOf(browser.device)?.id;
    if (listedAs !== undefined) {
      // The missing quorum may need this browser's own member.
      const mayVote = stored !== null && isVoter(member.configuration, stored.member);
      if (freshness === 'current' || mayVote || listedAs !== user.id) return 'done';
    } else {
      const dropsBrowser = browserToDrop(table, replica) !== undefined;
      const question = enrolQuestion(user, dropsBrowser, stored?.keys, browser.hasDrafts);
      const answer = questions.answerTo(question);
      if (answer === undefined) return this.#ask(question, () => Boolean(replica.table?.device(browser.device)));
      if (!answer) throw declined();
      if (stored !== null && !(await browser.withdrawCommands(stored))) return this.#awaitOtherTab();
      browser.passDrafts(user, table.removedDevices.get(browser.device)?.name);
    }
    return freshness === 'current' ? this.#enrol(table) : this.#recover(user);
  }

  /** Waits briefly for the table. Returns null if there is none to act on yet. */
  async #catchUp(): Promise<'current' | 'stale' | null> {
    const replica = this.#replica;
    const canRead = (): boolean => replica.canRead;
    if (canRead()) {
      this.#hasWaitedForQuorum = false;
      try {
        await this.#init.context.group.barrier();
        return 'current';
      } catch {
        // The caller reports a stop or a halt, and any other failure is temporary.
        await replica.changes.pause(recheckMs);
        return null;
      }
    }
    const hasData = replica.role !== null;
    if (hasData && this.#hasWaitedForQuorum) return 'stale';
    if (hasData) this.#init.context.group.control.owner.demandLeader();
    await replica.changes.until(canRead, hasData ? quorumWaitMs : recheckMs);
    this.#hasWaitedForQuorum = hasData;
    return null;
  }

  /** @throws RaftError INVITE_ENDED */
  #userIn(table: AccessTable): Question['user'] {
    const { device } = this.#replica;
    const author = table.authorOf(device);
    if (author === null) throw new RaftError('INVITE_ENDED', whyLinkEnded(table, device));
    return { id: author.id, role: author.role, name: table.user(author.id)?.name ?? '' };
  }

  /** The next round acts on the answer, because the group may have changed while she was reading. */
  async #ask(question: Question, isObsolete: () => boolean): Promise<Progress> {
    const { questions, browser } = this.#init;
    const replica = this.#replica;
    const { changes } = replica;
    await questions.ask(question, async (isOver) => {
      const hasEnded = (): boolean => isOver() || changes.isClosed || replica.role === null || isObsolete();
      while (!(await changes.until(hasEnded, recheckMs))) if (!mayBeUnlisted(await browser.record())) return;
    });
    return 'again';
  }

  async #awaitOtherTab(): Promise<Progress> {
    if (++this.#blockedRounds > maxBlockedRounds) throw openElsewhere();
    await this.#replica.changes.pause(recheckMs);
    return 'again';
  }

  async #enrol(table: AccessTable): Promise<Progress> {
    const replica = this.#replica;
    const { operations } = await this.#plan(table);
    const applied = Promise.all(operations.map(replica.act));
    try {
      await Promise.race([applied, replica.changes.until(() => !replica.canRead)]);
    } catch (error) {
      if (++this.#refusals >= maxEnrolmentAttempts && !replica.table?.device(this.#init.browser.device)) throw error;
    }
    return 'again';
  }

  async #recover(user: Question['user']): Promise<Progress> {
    const { replica, browser, questions } = this.#init;
    const canRead = (): boolean => replica.canRead;
    try {
      const offer = await prepareRecovery({ ...this.#init, visit: browser, plan: this.#plan });
      if (offer !== null) {
        const { source, paragraphs, label } = offer;
        const question = { kind: 'recover', user, source, paragraphs, label } as const;
        if (questions.answerTo(question) === undefined) await this.#ask(question, canRead);
        if (questions.takeConsent(question)) return await offer.run().then(() => 'done');
      }
    } catch (error) {
      if (!(error instanceof RaftError) || error.code !== 'NOT_RECOVERABLE') throw error;
    }
    await replica.changes.until(canRead, quorumWaitMs);
    this.#leaveDesertedSide();
    return 'again';
  }

  /**
   * Starts the visit again if nobody is left on its side of a split (M27). It has stored nothing.
   * @throws RaftError RECOVERED
   */
  #leaveDesertedSide(): void {
    const isAlone = [...this.#replica.links].length === 0;
    if (isAlone && this.#init.context.group.yieldState !== null)
      throw new RaftError('RECOVERED', 'the members of this side of a split have left');
  }

  /** Returns the operations that add the browser, and the key of their device link. */
  readonly #plan = async (table: AccessTable): Promise<{ key: InviteKey; operations: readonly Operation[] }> => {
    const { context, browser } = this.#init;
    const { id } = this.#userIn(table);
    const key = newInviteKey(randomOf(context.platform));
    const listedAs = table.authorOf(browser.device)?.id;
    if (listedAs === id) return { key, operations: [] };
    if (listedAs !== undefined) throw new RaftError('NOT_ALLOWED', 'this browser has joined as another user');
    const dropped = browserToDrop(table, this.#replica);
    const removals: Operation[] = dropped === undefined ? [] : [{ kind: 'remove-device', device: dropped }];
    return { key, operations: [...removals, ...(await enrolment(context.record.group, key, browser.device))] };
  };
}
