/** The page of `npm run bench -- many-pages`: one member of a shared counter. */
import { createGroup, defineMachine, type Group, joinGroup } from '../../src/index.ts';

export interface ManyPagesBench {
  /** Joins the group of `invite`, or creates one if that is null. Returns the invite. */
  open(signaling: string, invite: string | null): Promise<string>;
  /** Increments the counter, and returns its new value and the latency. */
  commit(): Promise<{ readonly count: number; readonly milliseconds: number }>;
  count(): number;
  members(): number;
  term(): number;
}

const machine = defineMachine({
  name: 'bench many-pages',
  initial: 0,
  apply: (count: number, step: number) => ({ state: count + step, result: count + step }),
});

/** Thirty pages can saturate a machine, and the benchmark should then report the delay instead of failing. */
const timeoutMs = 300_000;

let group: Group<number, number, number>;

const bench: ManyPagesBench = {
  async open(signaling, invite) {
    const options = { machine, iceServers: [] };
    group = await (invite === null ? createGroup({ ...options, signaling }) : joinGroup({ ...options, invite }));
    return group.invite;
  },
  async commit() {
    const start = performance.now();
    const count = await group.propose(1, { timeoutMs });
    return { count, milliseconds: performance.now() - start };
  },
  count: () => group.state,
  members: () => group.members.list.length,
  term: () => group.status().member.term,
};

Object.assign(globalThis, { bench });
