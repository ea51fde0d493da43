/** Reports the commands that this host has and the group has lost: to the application, and to the server (I4). */
import { RaftError } from '../../errors.ts';
import type { FeatureContext } from '../../host/feature-context.ts';
import type { GroupFeature } from '../../host/feature.ts';
import type { AdmittedLink } from '../../host/group-links.ts';
import type { GroupId } from '../../ids.ts';
import { isLogOnly } from '../../machine/log/log-command.ts';
import type { LogEntry } from '../../member/member-status.ts';
import { maxLostIds } from '../../transport/messages.ts';

export class LossReports implements GroupFeature {
  readonly #context: FeatureContext;
  readonly #ids: string[] = [];

  constructor(context: FeatureContext) {
    this.#context = context;
  }

  /**
   * @param retained the local group in which the commands are kept
   * @param missing those that are not compacted
   */
  report(retained: GroupId, missing: readonly LogEntry<unknown>[], ids: readonly string[]): void {
    const { group, attachment } = this.#context;
    const summary =
      'a store was cloned or rolled back, or the group was recovered, and this host has commands that the ' +
      `group lacks. They are saved as group ${retained}: open it to review them, then delete it with forgetGroup`;
    const message = ids.length === 0 ? summary : `${summary}. Lost commands: ${ids.join(' ')}`;
    this.#ids.push(...ids);
    for (const peer of attachment.connections.links) this.onPeerConnected(peer);
    group.control.reportConflict(retained, new RaftError('COPIED', message, { cause: missing }));
  }

  /** Sends the ids on every new link to a server, because the message is not acknowledged. */
  onPeerConnected({ link, admission }: AdmittedLink): void {
    if (!isLogOnly(admission.machineVersion)) return;
    const { member, connections } = this.#context.replicas.networked;
    for (let first = 0; first < this.#ids.length; first += maxLostIds) {
      const ids = this.#ids.slice(first, first + maxLostIds);
      connections.links.sendOver(link, { kind: 'LostCommands', from: member.id, to: admission.member, ids }, 'control');
    }
  }
}
