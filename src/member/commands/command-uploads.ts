/**
 * Sends the `Propose` messages of `Forwarding`, without the commands that the link is still delivering (R25). A
 * proposer repeats commands without a refusal if its route changes and changes back, or if the leader may be too old to
 * answer a probe. It also cannot see the links of a relay.
 *
 * The rest of the message is still sent, even without commands. It acts as a probe: if an omitted command is missing,
 * the leader refuses the message, and the next attempt is complete.
 */
import type { SessionId } from '../../machine/log/log-command.ts';
import type { Propose, ProposeRefused } from '../../transport/messages.ts';
import type { Transport } from '../../transport/transport.ts';
import { maxSessions } from './accepted-sequences.ts';
import { isDeliveringUpTo } from '../deliveries.ts';
import type { PeerReports } from '../peer-reports.ts';
import { maxResentBytes } from './proposal-queue.ts';

export interface CommandUploadsInit {
  readonly transport: Transport;
  readonly peers: Pick<PeerReports, 'linkTo'>;
}

/** The sequence number that follows a session's last large command on a link, and the link's `sentBytes` after it. */
type Upload = readonly [nextSequence: number, mark: number];

export class CommandUploads {
  readonly #init: CommandUploadsInit;
  readonly #byLink = new WeakMap<object, Map<SessionId, Upload>>();

  constructor(init: CommandUploadsInit) {
    this.#init = init;
  }

  /** Sends a message on the bulk lane. Returns false if the transport refused it. */
  send(message: Propose): boolean {
    const { transport, peers } = this.#init;
    const { to, session, sequence } = message;
    const link = peers.linkTo(to) ?? this;
    const uploads = this.#byLink.get(link) ?? new Map<SessionId, Upload>();
    const [next, mark] = uploads.get(session) ?? [0, 0];
    const isRepeat = sequence < next && isDeliveringUpTo(transport.progress?.(to), mark);
    const payloads = message.payloads.slice(isRepeat ? next - sequence : 0);
    const end = sequence + message.payloads.length;
    if (!transport.send(to, { ...message, sequence: end - payloads.length, payloads }, 'bulk')) return false;
    if (payloads.some(({ byteLength }) => byteLength > maxResentBytes)) {
      if (uploads.size >= maxSessions) uploads.clear();
      this.#byLink.set(link, uploads.set(session, [end, transport.progress?.(to)?.sentBytes ?? 0]));
    }
    return true;
  }

  /** Allows the commands of a session to be sent again, because their recipient has discarded some. */
  refused({ from, session }: ProposeRefused): void {
    this.#byLink.get(this.#init.peers.linkTo(from) ?? this)?.delete(session);
  }
}
