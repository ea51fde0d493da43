/** Lets the hooks that follow one store of a group share a subscription, so that a change signals once, not per row. */
import type { AnyGroup, Store } from './group-stores.ts';

/** A dependency in a framework: `trigger` invalidates the computations that have called `track`. */
export interface Signal {
  readonly track: () => unknown;
  readonly trigger: () => void;
}

/** One hook's part in a subscription. */
export interface Share {
  readonly track: Signal['track'];
  /** Call it once. The last call ends the subscription. */
  readonly release: () => void;
}

interface Subscription {
  readonly track: Signal['track'];
  readonly unsubscribe: () => void;
  shares: number;
}

export class SharedSubscriptions {
  readonly #createSignal: () => Signal;
  readonly #ofGroups = new WeakMap<AnyGroup, Map<object, Subscription>>();

  constructor(createSignal: () => Signal) {
    this.#createSignal = createSignal;
  }

  /** @param kind is the same object for all stores of a group that change together */
  join(group: AnyGroup, kind: object, store: Store<unknown>): Share {
    const all = this.#ofGroups.get(group) ?? new Map<object, Subscription>();
    this.#ofGroups.set(group, all);
    const subscription = all.get(kind) ?? this.#subscribe(store);
    all.set(kind, subscription);
    subscription.shares++;
    const release = (): void => {
      if (--subscription.shares > 0) return;
      all.delete(kind);
      subscription.unsubscribe();
    };
    return { track: subscription.track, release };
  }

  #subscribe(store: Store<unknown>): Subscription {
    const { track, trigger } = this.#createSignal();
    return { track, unsubscribe: store.subscribe(trigger), shares: 0 };
  }
}
