/**
 * A test page for access-controlled groups. It simulates a user who patches the library's internals from the console to
 * write as another user.
 */
import { Raft } from '../../src/core/raft.ts';
import * as flotilla from '../../src/index.ts';
import {
  decodeHeader,
  encodeCommand,
  encodeLogCommand,
  proofBytes,
  type SessionId,
  signedMarker,
} from '../../src/machine/log/log-command.ts';
import { type ProposalBatch, ProposalQueue } from '../../src/member/commands/proposal-queue.ts';
import { deviceOf } from '../../src/features/access-control/table/operations.ts';
import { game, page } from '../access-control.ts';

export interface AccessControlPage {
  readonly flotilla: typeof flotilla;
  readonly machines: { readonly game: typeof game; readonly page: typeof page };
  /**
   * Tries to make a move as `victim`. This page's next command is sent in the victim's session, but signed by this
   * page. If this page is the leader, it also appends two moves directly to the log: one unsigned, and one with the
   * signature of the victim's previous move.
   */
  forge(victim: flotilla.PersonId, move: number): void;
}

let raft: Raft | null = null;
const tick: Raft['tick'] = Reflect.get(Raft.prototype, 'tick');
Raft.prototype.tick = function (...given): void {
  // eslint-disable-next-line @typescript-eslint/no-this-alias
  raft = this;
  tick.apply(this, given);
};

interface Place {
  readonly session: SessionId;
  readonly sequence: number;
  readonly data: Uint8Array;
  readonly payloadAt: number;
}

/** Returns the victim's latest command from the replicated log. */
function lastOf(victim: flotilla.PersonId): Place {
  for (let index = raft?.lastIndex ?? 0; index > 0; index--) {
    const { kind, data = new Uint8Array(0) } = raft?.entryAt(index) ?? {};
    if (kind !== 'command') continue;
    const { session, sequence, payloadAt } = decodeHeader(data);
    if (deviceOf(session) === (victim as string)) return { session, sequence, data, payloadAt };
  }
  throw new Error('this user has done nothing yet');
}

/**
 * Patches the proposal queue so that its next batch is sent in another user's session.
 * @param place that session, and the sequence number of its next command
 */
function sendNextAs(place: Pick<ProposalBatch, 'session' | 'sequence' | 'known'>): void {
  const { prototype } = ProposalQueue;
  const nextBatch: ProposalQueue<unknown>['nextBatch'] = Reflect.get(prototype, 'nextBatch');
  const sent: ProposalQueue<unknown>['sent'] = Reflect.get(prototype, 'sent');
  prototype.nextBatch = function (...given): ReturnType<typeof nextBatch> {
    const batch = nextBatch.apply(this, given);
    return batch && { ...batch, ...place };
  };
  // Removes the patch only after sending: `nextBatch` is called repeatedly, because signing is asynchronous.
  prototype.sent = function (...given): ReturnType<typeof sent> {
    Object.assign(prototype, { nextBatch, sent });
    return sent.apply(this, given);
  };
}

const accessControlPage: AccessControlPage = {
  flotilla,
  machines: { game, page },
  forge(victim, move) {
    const { session, sequence, data, payloadAt } = lastOf(victim);
    const place = { session, sequence: sequence + 1, known: sequence };
    sendNextAs(place);
    const unsigned = encodeCommand(game, move);
    const copied = Uint8Array.of(signedMarker, ...data.subarray(payloadAt - proofBytes, payloadAt), ...unsigned);
    const stamp = { elapsedMs: 0, wallTime: Date.now(), versionLimit: 1, proposer: null };
    const forged = [unsigned, copied].map((payload) => encodeLogCommand({ ...stamp, ...place, payload }));
    if (raft?.role === 'leader' && !raft.propose(forged).accepted) throw new Error('the log takes no entries now');
  },
};

Object.assign(globalThis, { accessControlPage });
