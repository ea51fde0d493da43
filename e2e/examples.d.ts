/** Types of the virtual modules that `example.ts` generates from the documentation. */
declare module 'virtual:readme/Counter.svelte' {
  import type { Component } from 'svelte';

  const counter: Component<{ group: object }>;
  export default counter;
}

declare module 'virtual:readme/room.js' {
  /** The group, as far as the page uses it. */
  interface Counter {
    subscribe(listener: (count: number) => void): void;
    propose(command: string): Promise<number>;
  }

  export default function enter(machine: object, signaling: string | undefined, isHost: boolean): Promise<Counter>;
}

declare module 'virtual:released/*' {
  export * from 'flotilla';
}

declare module 'virtual:readme/Bound.svelte' {
  import type { Component } from 'svelte';

  const bound: Component;
  export default bound;
}

declare module 'virtual:readme/Bound.vue' {
  import type { Component } from 'vue';

  const bound: Component;
  export default bound;
}

declare module 'virtual:readme/club.ts' {
  import type { ReducerMachine } from 'flotilla';

  export const club: ReducerMachine<{ names: string[]; turns: string[] }, { name: string; at: number }, null>;
}

declare module 'virtual:readme/local-zone.ts' {}

declare module 'virtual:readme/weekends.ts' {
  export function isWeekendInDateFns(day: string): boolean;
  export function isWeekendInDayjs(at: number): boolean;
  export function isWeekendInLuxon(at: number): boolean;
}
