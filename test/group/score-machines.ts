/** Three versions of a machine whose commands all differ, and groups whose members run different ones. */
import type { NodeId } from '../../src/core/types.ts';
import type { MachineDefinition } from '../../src/machine/machine.ts';
import { defineMachine, type MachineOptions } from '../../src/machine/define/reducer.ts';
import { statelessMachine } from '../../src/machine/define/stateless-machine.ts';
import { Groups } from './groups.ts';

export type Code = MachineDefinition<unknown, unknown, unknown>;
export type Scores = Groups<unknown, unknown, unknown>;

type Entries = readonly string[];

/** Defines one version of the machine. Its state lists which version applied which command, such as `2:{"add":1}`. */
export function version(number: number, options: Partial<MachineOptions<Entries, unknown, number>> = {}): Code {
  return defineMachine({
    name: 'score',
    version: number,
    initial: [] as Entries,
    apply: (state, command: unknown) => ({ state: [...state, `${number}:${JSON.stringify(command)}`], result: number }),
    ...options,
  });
}

/** Commands are `1` in version 1, `{ add: 1 }` in version 2, and `[1]` in version 3. */
export const toSecond = {
  migrateCommand: (add: unknown): unknown => ({ add }),
  revertCommand: (command: unknown): unknown => (command as { add?: number }).add,
};
export const first: Code = version(1);
export const second: Code = version(2, { previous: first, ...toSecond });
export const secondWithoutConversions: Code = version(2, { previous: first });
export const third: Code = version(3, {
  previous: second,
  migrateCommand: (command) => [(command as { add: number }).add],
  revertCommand: (command) => ({ add: (command as number[])[0] }),
});
export const logOnly = statelessMachine as unknown as Code;

export function reload(groups: Scores, name: string, code: Code): void {
  groups.close(name);
  groups.code.set(name, code);
  groups.reopen(name);
}

/**
 * Creates a version 1 group with the entry `1:0`, reloads each member with its code, and makes the first the leader.
 */
export async function deployed(
  codes: Readonly<Record<string, Code>>,
  { outbox = false, original = first }: { readonly outbox?: boolean; readonly original?: Code } = {},
): Promise<Scores> {
  const names = Object.keys(codes);
  const [leader = ''] = names;
  const groups: Scores = new Groups(original, names, {}, outbox);
  await groups.value(groups.group(leader).propose(0));
  for (const [name, code] of Object.entries(codes)) reload(groups, name, code);
  groups.member(groups.gather().leader).transferLeadership(leader as NodeId);
  groups.clock.until(() => groups.leader === leader, `${leader} to lead`);
  groups.clock.pass(500);
  return groups;
}

/** Returns the state of a member by a linearizable read. */
export async function entriesOf(groups: Scores, name: string): Promise<unknown> {
  return (await groups.value(groups.group(name).read())).value;
}
