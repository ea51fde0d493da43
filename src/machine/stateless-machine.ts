/**
 * Stands in for the machine of any group, on a member without the application's code. The member follows what all
 * machines share: sessions, time and version. So it can vote, lead and keep the log, but it has no state. It cannot
 * write snapshots either: it copies those of other members (`member/copied-snapshots.ts`).
 */
import type { MachineDefinition, MachineInstance } from './machine.ts';
import { anyVersion } from './log-command.ts';

const noData = new Uint8Array(0);

function refuse(): never {
  throw new TypeError("this member runs without the application's code, so it cannot propose or read commands");
}

/** Results only matter to members with a machine, which compute them themselves. */
const noState: MachineInstance<null, null> = {
  state: null,
  form: 1,
  apply: () => ({ result: null, value: noData }),
  upgrade: () => undefined,
  snapshot: refuse,
};

export const anyMachine: MachineDefinition<null, never, null> = {
  /** No other machine has an empty name. */
  name: '',
  version: anyVersion,
  initial: null,
  forProposals: () => ({ version: anyVersion, encode: refuse }),
  validate: refuse,
  encode: refuse,
  decode: refuse,
  decodeResult: () => null,
  create: () => noState,
  restorer: () => ({ add: () => undefined, end: () => noState }),
};
