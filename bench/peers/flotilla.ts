/**
 * Flotilla's driver in the peers benchmark. Like the Go drivers (`workload/workload.go`), it runs in a process of its
 * own, and prints the processor time of all threads per command, in microseconds.
 */
import { commandLine, nameArgument, wholeNumber } from '../../scripts/shared/command-line.ts';
import type { GroupId } from '../../src/ids.ts';
import { defineByteMachine } from '../../src/machine/define-byte-machine.ts';
import type { MemberMessage } from '../../src/transport/messages.ts';
import { decodeFrame, encodeFrame } from '../../src/transport/wire/frame-codec.ts';
import { type Commands, ThreeMembers } from '../../test/member/three-members.ts';
import { ThreeCores } from './three-cores.ts';

const noResult = new Uint8Array(0);

/** A state machine that adds up the sizes of its commands, and returns no result. */
class Counter {
  state = 0;

  apply(command: Uint8Array): Uint8Array {
    this.state += command.length;
    return noResult;
  }

  snapshot(): Uint8Array[] {
    return [new TextEncoder().encode(String(this.state))];
  }

  restore([total]: readonly Uint8Array[]): void {
    this.state = Number(new TextDecoder().decode(total));
  }
}

const counter = defineByteMachine({ name: 'counter', create: () => new Counter() });

const groupId = 'A'.repeat(22) as GroupId;
const throughWireFormat = (message: MemberMessage): MemberMessage =>
  decodeFrame(encodeFrame(groupId, message)).message as MemberMessage;

const { layer, ...workload } = commandLine('Run by `npm run bench -- peers`.', {
  layer: nameArgument(['wire', 'member', 'core']),
  'warm-up': wholeNumber(0),
  commands: wholeNumber(0),
  'in-flight': wholeNumber(0),
  'command-bytes': wholeNumber(0),
});

/** Allocates each command when it is proposed, as a client does. */
const newCommands = (length: number): Commands<Uint8Array> => ({
  length,
  at: (i) => (i < length ? new Uint8Array(workload['command-bytes']) : undefined),
});

const group =
  layer === 'core'
    ? new ThreeCores()
    : await ThreeMembers.found(counter, layer === 'wire' ? throughWireFormat : undefined);

if (globalThis.gc === undefined) throw new Error('the benchmark needs --expose-gc');
// V8 specializes its code for the callbacks of the first `commit`, and compiles it again during the second.
for (let i = 0; i < 2; i++) {
  await group.commit(newCommands(workload['warm-up'] / 2), workload['in-flight']);
  globalThis.gc();
}
const before = process.cpuUsage();
await group.commit(newCommands(workload.commands), workload['in-flight']);
const { user, system } = process.cpuUsage(before);
const expected = (workload['warm-up'] + workload.commands) * workload['command-bytes'];
for (const applied of group.states) {
  if (applied !== expected) throw new Error(`a member applied ${applied} bytes instead of ${expected}`);
}
console.log((user + system) / workload.commands);
process.exit();
