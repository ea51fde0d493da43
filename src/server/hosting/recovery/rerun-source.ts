/** Sends each device the ids of its commands that recoveries have run again (I13). */
import type { FeatureContext } from '../../../host/feature-context.ts';
import type { AdmittedLink } from '../../../host/group-links.ts';
import type { Generation } from '../../../identity/group-generation.ts';
import { hostOf } from '../../../ids.ts';
import { maxLostIds, type RerunRequest } from '../../../transport/messages.ts';
import type { GroupIndex, Rerun } from '../catalog/group-index.ts';

export class RerunSource {
  readonly #context: FeatureContext;
  readonly #index: GroupIndex;
  /** Read at the first request. They change only while the group is unloaded. */
  #reruns: Promise<readonly Rerun[]> | null = null;

  constructor(context: FeatureContext, index: GroupIndex) {
    this.#context = context;
    this.#index = index;
  }

  receive(request: RerunRequest, from: AdmittedLink, generation: Generation): void {
    // A failed read must not look like an empty list. The device repeats its request.
    this.#respond(request, from, generation).catch(() => (this.#reruns = null));
  }

  async #respond({ from: to, since, at }: RerunRequest, { link }: AdmittedLink, generation: Generation): Promise<void> {
    const context = this.#context;
    const reruns = await (this.#reruns ??= this.#index.reruns(context.record.group));
    // A recovery that has failed after storing its reruns is not in the generation.
    const recoveries = new Set(generation.slice(since).map(({ id }) => id));
    const own = reruns.filter(([recovery, device]) => recoveries.has(recovery) && device === hostOf(to));
    const ids = own.slice(at, at + maxLostIds).map(([, , id]) => id);
    const { member, connections } = context.replicas.networked;
    if (connections.links.get(link) === undefined) return;
    connections.links.sendOver(link, { kind: 'RerunCommands', from: member.id, to, since, at, ids }, 'control');
  }
}
