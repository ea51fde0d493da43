/**
 * Filters the incoming signaling messages of an access-controlled group through its admission gate. A hello is accepted
 * if its admission token is valid. Connection signals are accepted only from a host instance whose hello was accepted.
 * Used by `Mesh`.
 */
import type { HostRun } from '../../identity/signaling-seal.ts';
import type { HostId } from '../../ids.ts';
import type { SignalPath } from '../signaling/peer-discovery.ts';
import type { SignalingMessage } from '../signaling/signals.ts';
import type { Gate, GroupListener } from '../transport.ts';

export interface SignalGateInit {
  /** Returns the instance id of a known host; null if no hello from that host has been accepted. */
  readonly runOf: (host: HostId) => string | null;
  readonly listenerOf: (path: SignalPath) => GroupListener | undefined;
  /** Delivers a message that has passed the admission check. */
  readonly deliver: (path: SignalPath, from: HostRun, message: SignalingMessage, isForUs: boolean) => void;
}

export class SignalGate {
  readonly #init: SignalGateInit;
  /**
   * The pending check for each group and host. Checks are asynchronous, and a host's later messages must wait for the
   * check of its latest hello.
   */
  readonly #pendingChecks = new Map<string, Promise<void>>();

  constructor(init: SignalGateInit) {
    this.#init = init;
  }

  receive(gate: Gate, path: SignalPath, from: HostRun, message: SignalingMessage, isForUs: boolean): void {
    const name = `${path.discovery.group} ${from.host}`;
    // A hello does not wait for earlier checks, because those may be blocked until the group has a leader.
    const before = message.kind === 'hello' ? undefined : this.#pendingChecks.get(name);
    const pending = (before ?? Promise.resolve())
      .then(() => this.#check(gate, path, from, message, isForUs))
      .then(() => {
        if (this.#pendingChecks.get(name) === pending) this.#pendingChecks.delete(name);
      });
    this.#pendingChecks.set(name, pending);
  }

  async #check(
    gate: Gate,
    path: SignalPath,
    from: HostRun,
    message: SignalingMessage,
    isForUs: boolean,
  ): Promise<void> {
    const { runOf, listenerOf, deliver: pass } = this.#init;
    const { host, run } = from;
    if (message.kind === 'signal') {
      if (runOf(host) === run) pass(path, from, message, isForUs);
      return;
    }
    const refusal = await gate.check(host, message.pass);
    if (path.discovery.isStopped) return;
    if (message.kind === 'turned-away') {
      if (refusal === null && isForUs) listenerOf(path)?.admissionDenied?.(message);
    } else if (refusal === null) {
      pass(path, from, message, isForUs);
    } else {
      const answer = gate
        .createToken(message.pass)
        .then((ours) => ({ kind: 'turned-away', ...refusal, pass: ours }) as const);
      path.discovery.send(path, run, answer);
    }
  }
}
