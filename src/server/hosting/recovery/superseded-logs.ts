/**
 * Reports what the server loses when it gives up its copy for another member's recovery. It remembers the old log, and
 * compares it with the group once its new member is current.
 */
import type { FeatureContext } from '../../../host/feature-context.ts';
import type { GroupFeature } from '../../../host/feature.ts';
import type { GroupId } from '../../../ids.ts';
import { type History, missingIds } from '../../../machine/log/command-ids.ts';
import type { Member } from '../../../member/member.ts';
import type { ServerSettings } from '../catalog/server-settings.ts';
import { logLostCommands } from './lost-commands.ts';

type AnyMember = Member<unknown, never, unknown>;

export class SupersededLogs {
  readonly #settings: ServerSettings;
  readonly #histories = new Map<GroupId, readonly History[]>();

  constructor(settings: ServerSettings) {
    this.#settings = settings;
  }

  /** Starts the comparison for a group that has been loaded, and returns the feature that remembers its log. */
  watch({ record: { group }, replicas }: FeatureContext): GroupFeature {
    this.#compare(group, replicas.networked.member);
    return {
      close: ({ code }) => {
        if (code === 'RECOVERED') this.#remember(group, replicas.visible.member);
      },
    };
  }

  #remember(group: GroupId, { components: { raft, machine } }: AnyMember): void {
    const length = raft.lastIndex - raft.startIndex;
    const entries = Array.from({ length }, (_, i) => raft.entryAt(raft.startIndex + 1 + i) ?? []).flat();
    this.#histories.set(group, [...(this.#histories.get(group) ?? []), { sessions: machine.sessionProgress, entries }]);
  }

  /** Logs the remembered commands that `member` lacks after a linearizable read. */
  #compare(group: GroupId, member: AnyMember): void {
    if (!this.#histories.has(group) || member.refusal !== null) return;
    member.read(({ kind }) => {
      if (kind !== 'ready') return;
      for (const history of this.#histories.get(group) ?? []) {
        const ids = missingIds(history, (session) => member.components.machine.lastOf(session));
        logLostCommands(
          this.#settings,
          group,
          'the server has joined a recovered group that lacks these commands',
          ids,
        );
      }
      this.#histories.delete(group);
    });
  }
}
