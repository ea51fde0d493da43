/**
 * A page's side of hibernation on one signaling connection, which all its groups on that server share (rules Z1 to Z5).
 * It consents when they are all idle, keeps the connection quiet while the server hibernates, and wakes the server.
 */
import type { SignalingControl, SignalingExtension } from '../../transport/transport.ts';
import { fromPage, fromServer } from './hibernation-messages.ts';

/** A group that uses the connection. */
export interface HibernatingGroup {
  /** The group's public signaling topic. */
  readonly topic: string;
  /** Returns whether the group can do without its server. After `serverHibernates`, a call since the poll counts. */
  pollIdle(): boolean;
  /** Called before the link to the server ends. */
  serverHibernates(): void;
  /** Called when this page has asked the server to wake up, and when the server has woken up. */
  serverWakes(): void;
  /** Called when any page of the server has disconnected during the hibernation. */
  pageDeparted(): void;
}

/** `SignalingTimings.silentMs` while the server hibernates. The client probes after twice this time. */
const silentMs = 15_000;
/** How long the connection may be silent after `wake` before a spare one is dialed, which also wakes the server. */
const spareAfterMs = 500;

export class ConnectionHibernation implements SignalingExtension {
  readonly groups: Set<HibernatingGroup> = new Set();
  readonly #control: SignalingControl;
  readonly #awakeTimings: SignalingControl['timings'];
  #state: 'awake' | 'hibernating' | 'waking' = 'awake';

  private constructor(control: SignalingControl) {
    this.#control = control;
    this.#awakeTimings = control.timings;
  }

  static of(control: SignalingControl): ConnectionHibernation {
    const { extension } = control;
    return extension instanceof ConnectionHibernation
      ? extension
      : (control.extension = new ConnectionHibernation(control));
  }

  received(text: string): void {
    if (text === fromServer.idle && this.#pollIdle()) this.#control.sendText(fromPage.canWake);
    else if (text === fromServer.hibernating) this.#hibernate();
    else if (text === fromServer.departure) for (const group of this.groups) group.pageDeparted();
    else if (this.#state !== 'awake' && text.startsWith('{"type":"welcome"')) this.#woken();
  }

  #pollIdle(): boolean {
    return [...this.groups].filter((group) => !group.pollIdle()).length === 0 && this.#control.isSettled;
  }

  #hibernate(): void {
    const control = this.#control;
    this.#state = 'hibernating';
    control.timings = { ...this.#awakeTimings, silentMs };
    for (const group of this.groups) group.serverHibernates();
    // Z4: work that has begun since the consent may not have reached the server.
    const isIdle = this.#pollIdle();
    control.forgetPeers();
    if (!isIdle) this.wake();
  }

  #woken(): void {
    this.#state = 'awake';
    this.#control.timings = this.#awakeTimings;
    for (const group of this.groups) group.serverWakes();
  }

  intercept(message: Parameters<SignalingExtension['intercept']>[0]): boolean {
    if (this.#state === 'awake') return false;
    // P12: an open group returns to its public topic because it has no leader. Any other join opens a group or a room.
    if (message.type === 'join' && ![...this.groups].some(({ topic }) => topic === message.topic)) this.wake();
    // The client joins its topics again after the next `welcome`, so only its liveness probe is of any use now.
    if (message.type === 'relay' && message.data === '') this.#control.sendText(fromPage.ping);
    return true;
  }

  /** Wakes the server if it hibernates, and checks that the connection still works. */
  wake(): void {
    if (this.#state !== 'hibernating') return;
    const control = this.#control;
    this.#state = 'waking';
    control.sendText(fromPage.wake);
    control.probeNow();
    control.probeAgain(spareAfterMs);
    for (const group of this.groups) group.serverWakes();
  }
}
