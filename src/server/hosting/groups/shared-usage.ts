/** Measures the other groups of a namespace, if all share one size limit (`sharesSizeLimit`). */
import type { GroupId } from '../../../ids.ts';
import { exemptBytes } from '../../../machine/snapshot/snapshot-size.ts';
import type { GroupSlot } from './group-slot.ts';
import type { HostingDeps } from './hosting-context.ts';
import { nearShare } from './limit-warnings.ts';
import { noUsage, type Usage } from './size-limit.ts';
import { storedSizeOf } from './stored-sizes.ts';

export class SharedUsage {
  readonly #deps: HostingDeps;
  readonly #slots: ReadonlyMap<GroupId, GroupSlot>;
  /** The sessions of the groups that are not loaded. `key` changes when those groups do. */
  #unloaded: { readonly key: string; readonly sessionBytes: Promise<number> } | null = null;

  constructor(deps: HostingDeps, slots: ReadonlyMap<GroupId, GroupSlot>) {
    this.#deps = deps;
    this.#slots = slots;
  }

  /** Returns what counts toward the limit of a loaded group beside itself. Only loaded groups can be compacted. */
  async beside(group: GroupId): Promise<Usage> {
    const { settings, index, database } = this.#deps;
    const limit = settings.maxGroupBytes;
    if (settings.sharesSizeLimit !== true || index.size <= 1) return noUsage;
    const loaded = [...this.#slots.values()].flatMap(({ state }) => (state.kind === 'loaded' ? state.hosted : []));
    let sessionBytes = 0;
    if ((await database.size(group)) > nearShare * limit) {
      sessionBytes = await this.#sessionsOutside(loaded.map((hosted) => hosted.group.id));
      for (const { size } of loaded) await size.measureSessions();
    }
    // The store may have changed meanwhile.
    let stored = await database.size(group);
    let reclaimable = 0;
    let growth = 0;
    for (const hosted of loaded) {
      const { usage } = hosted.size;
      if (hosted.group.id === group) {
        stored -= usage.stored + usage.exempt;
      } else {
        sessionBytes += usage.exempt;
        reclaimable += usage.stored - usage.state;
        growth += usage.growth;
      }
    }
    stored -= exemptBytes(sessionBytes, limit);
    return { stored: Math.max(0, stored), state: Math.max(0, stored - reclaimable), growth };
  }

  #sessionsOutside(loaded: readonly GroupId[]): Promise<number> {
    const key = [this.#deps.index.size, ...loaded].join();
    if (this.#unloaded?.key !== key) {
      const sessionBytes = this.#measureOutside(loaded);
      sessionBytes.catch(() => (this.#unloaded = null));
      this.#unloaded = { key, sessionBytes };
    }
    return this.#unloaded.sessionBytes;
  }

  async #measureOutside(loaded: readonly GroupId[]): Promise<number> {
    let total = 0;
    for (const [group, entry] of await this.#deps.index.all()) {
      if (loaded.includes(group)) continue;
      // A damaged group must not stop the others. Its own load reports it.
      const size = await storedSizeOf(this.#deps, group, entry).catch(() => null);
      if (size !== null) total += size.sessionBytes + size.olderSessionBytes;
    }
    return total;
  }
}
