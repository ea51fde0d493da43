/** Gives a namespace of a simulated server the alarm of a Durable Object. Its storage outlives the processes. */
import { type AlarmStorage, ObjectAlarm } from '../../src/server/edge/object-alarm.ts';
import type { NamespaceRegistry } from '../../src/server/namespaces/namespace-registry.ts';
import type { SimProcess } from '../../toolkit/world/scheduler.ts';

const alarmMs = 10_000;

export class SimAlarm {
  /** When the alarm fires, in Unix milliseconds; null if none is set. */
  dueAt: number | null = null;
  readonly #name: string;
  readonly #values = new Map<string, Uint8Array>();
  readonly #storage: AlarmStorage = {
    kv: {
      get: (key) => this.#values.get(key),
      put: (key, value) => void this.#values.set(key, value),
      delete: (key) => this.#values.delete(key),
    },
    setAlarm: (at) => Promise.resolve(void (this.dueAt = at)),
    deleteAlarm: () => Promise.resolve(void (this.dueAt = null)),
    sync: () => Promise.resolve(),
  };

  constructor(name: string) {
    this.#name = name;
  }

  /** Returns the alarm as a new instance of the object sees it. */
  newInstance(clock: Pick<SimProcess, 'wallTime' | 'random'>): ObjectAlarm {
    return new ObjectAlarm({ storage: this.#storage, name: this.#name, url: () => null, clock, alarmMs });
  }

  /** Adds the alarm to the later claims of a process. */
  install(process: SimProcess, namespaces: NamespaceRegistry): void {
    const alarm = this.newInstance(process);
    const claim = namespaces.store.claim.bind(namespaces.store);
    namespaces.store.claim = async (name, options) => {
      const claimed = await claim(name, options);
      if (name !== this.#name || 'process' in claimed) return claimed;
      return { ...claimed, alarm, markActive: (isActive) => alarm.markActive(isActive) };
    };
    process.every(1000, () => {
      if (this.dueAt === null || process.wallTime() < this.dueAt) return;
      this.dueAt = null;
      void alarm.fired(() => namespaces.use(this.#name, (server) => server.activate(), { isVisit: false }));
    });
  }
}
