/** The control messages of a link, as opposed to the group messages that it carries. */
import type { AdmissionClaim } from '../../identity/admission.ts';
import type { Generation } from '../../identity/group-generation.ts';
import type { Hello, HandshakeProof } from '../../identity/handshake.ts';
import type { Point } from '../../identity/cloned-store.ts';
import type { RefusalReason } from '../../identity/refusals.ts';
import type { GroupId, HostId } from '../../ids.ts';
import type { RoomOffer } from '../transport.ts';

export type LinkMessage =
  /** The first handshake message of each end: its public key, a nonce and its minor version. */
  | ({ readonly kind: 'Hello' } & Hello)
  /** The second handshake message: a signature that proves possession of the key. */
  | ({ readonly kind: 'Proof' } & HandshakeProof)
  /** Denies the receiver admission to `group`, or refuses the whole link if `group` is null. */
  | {
      readonly kind: 'Refuse';
      readonly group: GroupId | null;
      readonly reason: RefusalReason;
      readonly detail: string;
    }
  /**
   * Requests admission to a group. Includes the sender's machine version, its generation of the group, and the current
   * incarnation id and commit index of its store (`point`), which are used to detect a cloned store.
   */
  | ({
      readonly kind: 'Enter';
      readonly machineVersion: number;
      readonly generation: Generation;
      readonly point: Point | null;
      /** Set if the sender takes no vote (V15). A report would arrive after the promotion of a second voter. */
      readonly isGuest?: true | undefined;
      /** Whether the sender asks the leader for commit offers (R28). */
      readonly asksForOffers?: true | undefined;
      /** Whether it asks for them only while no backend has the group open. */
      readonly asksUnlessBackend?: true | undefined;
      /** Whether the sender has or replaces a log of this group, and so is no newcomer (K16). */
      readonly isReturning?: true | undefined;
    } & AdmissionClaim)
  /**
   * Grants admission, so the receiver may now send frames of the group. `point` is the latest incarnation id and commit
   * index of the receiver's store that the sender has seen; null if it has seen none.
   */
  | { readonly kind: 'Entered'; readonly group: GroupId; readonly point: Point | null }
  /** Announces that the sender has closed the group. */
  | { readonly kind: 'Leave'; readonly group: GroupId }
  /** A keep-alive request. The receiver responds with `Pong`. */
  | { readonly kind: 'Ping'; readonly number: number }
  | { readonly kind: 'Pong'; readonly number: number }
  /** A batch of group frames. */
  | { readonly kind: 'Frames'; readonly frames: readonly Uint8Array[] }
  /** Lists the other hosts of the group that the sender is connected to. */
  | { readonly kind: 'Peers'; readonly group: GroupId; readonly hosts: readonly HostId[] }
  /** Asks the receiver to forward an encrypted signaling message to its peer `to`, bypassing the signaling server. */
  | { readonly kind: 'Relay'; readonly group: GroupId; readonly to: HostId; readonly data: string }
  /** Delivers a signaling message that the host `from` asked the sender to forward with `Relay`. */
  | { readonly kind: 'Relayed'; readonly group: GroupId; readonly from: HostId; readonly data: string }
  /**
   * Announces which group a room resolves to. Here `group` is the room's id, and a null `offer` withdraws the offer.
   */
  | { readonly kind: 'Offer'; readonly group: GroupId; readonly offer: RoomOffer | null };

/** The link messages that are sent only for a group to which both ends are admitted. */
export type SharedMessage = Extract<LinkMessage, { kind: 'Peers' | 'Relay' | 'Relayed' | 'Offer' }>;
