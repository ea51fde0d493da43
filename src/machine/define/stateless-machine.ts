/**
 * The placeholder machine of a log-only member, which runs without the application's code. Such a member tracks only
 * what all machines share: sessions, time and version. It can vote, lead and store the log, but it has no application
 * state. It cannot write snapshots, so it fetches them from other members (`member/snapshots/snapshot-copier.ts`).
 */
import type { MachineDefinition, MachineInstance } from '../machine.ts';
import { anyVersion } from '../log/log-command.ts';

const noData = /* @__PURE__ */ new Uint8Array(0);

function refuse(): never {
  throw new TypeError("this member runs without the application's code, so it cannot propose or read commands");
}

/**
 * An instance that accepts every command and returns an empty result. Members that run the real machine compute the
 * results themselves.
 */
const noState: MachineInstance<null, null> = {
  state: null,
  form: 1,
  apply: () => ({ result: null, value: noData }),
  upgrade: () => undefined,
  snapshot: refuse,
};

/** The empty name identifies the placeholder: application machines must have a non-empty name. */
export const statelessName = '';

export const statelessMachine: MachineDefinition<null, never, null> = {
  name: statelessName,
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
