/** The page of `npm run bench -- startup`: stores a group, or opens a stored one. */
import { createGroup, defineMachine, joinGroup, type MachineDefinition } from '../../src/index.ts';

export interface StartupBench {
  /** Creates a group with this many commands, and leaves it idle for `idleMs`. Returns its invite. */
  store(isSigned: boolean, commands: number, idleMs: number): Promise<string>;
  /** Opens a stored group. Returns the number of commands in its first state. */
  open(isSigned: boolean, invite: string): Promise<number>;
}

const definition = {
  name: 'bench startup',
  initial: { count: 0, last: '' },
  apply: ({ count }: { count: number; last: string }, last: string) => ({
    state: { count: count + 1, last },
    result: null,
  }),
};

const machineOf = (isSigned: boolean): MachineDefinition<typeof definition.initial, string, null> =>
  isSigned ? defineMachine({ ...definition, may: 'editor' }) : defineMachine(definition);

const options = { iceServers: [], requestPersistence: false };

const bench: StartupBench = {
  async store(isSigned, commands, idleMs) {
    const group = await createGroup({ ...options, machine: machineOf(isSigned) });
    const text = 'x'.repeat(100);
    await Promise.all(Array.from({ length: commands }, () => group.propose(text, { timeoutMs: 120_000 })));
    await new Promise((resolve) => setTimeout(resolve, idleMs));
    return group.invite;
  },
  async open(isSigned, invite) {
    return (await joinGroup({ ...options, machine: machineOf(isSigned), invite })).state.count;
  },
};

Object.assign(globalThis, { bench });
