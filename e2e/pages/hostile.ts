/**
 * A hostile member with a full invite. Its machine has the right name, but neither the machine nor its presence has a
 * schema, so it can propose and publish any encodable value.
 */
import { defineMachine, type Group, joinGroup } from '../../src/index.ts';

export interface HostilePage {
  /**
   * Joins the group of the invite.
   * @param machine the name of the machine that the group replicates
   * @param version the version of that machine; versions above 1 have access control enabled
   */
  join(invite: string, machine: string, version: number): Promise<void>;
  /** Proposes commands, given as JSON. Resolves once each has an outcome. */
  propose(commands: readonly string[]): Promise<void>;
  /** Publishes a presence value, given as JSON. */
  show(value: string): void;
}

let group: Group<null, unknown, null> | null = null;

function opened(): Group<null, unknown, null> {
  if (group === null) throw new Error('no group is open');
  return group;
}

const page: HostilePage = {
  async join(invite, name, version) {
    const apply = (state: null, _command: unknown): { state: null; result: null } => ({ state, result: null });
    const definition = { name, version, initial: null, apply };
    const machine = version === 1 ? defineMachine(definition) : defineMachine({ ...definition, may: 'editor' });
    group = await joinGroup({ machine, invite, iceServers: [] });
  },
  async propose(commands) {
    await Promise.allSettled(commands.map((command) => opened().propose(JSON.parse(command), { timeoutMs: Infinity })));
  },
  show(value) {
    opened().presence.set(JSON.parse(value));
  },
};

Object.assign(globalThis, { hostilePage: page });
