/**
 * Flotilla's driver in the peers benchmark. Like the Go drivers (`workload/workload.go`), it runs in a process of its
 * own, and prints the processor time of all threads per command, in microseconds.
 */
import { Argument } from '@commander-js/extra-typings';
import { command, wholeNumber } from '../../scripts/shared/command-line.ts';
import type { GroupId } from '../../src/ids.ts';
import { defineByteMachine } from '../../src/machine/define/define-byte-machine.ts';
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

const program = command('flotilla.ts', 'Run by `npm run bench -- peers`.')
  .addArgument(new Argument('[layer]').choices(['wire', 'member', 'core'] as const))
  .requiredOption('--warm-up <n>', 'commands before the measurement', wholeNumber())
  .requiredOption('--commands <n>', 'measured commands', wholeNumber())
  .requiredOption('--in-flight <n>', 'commands that are pending at once', wholeNumber())
  .requiredOption('--command-bytes <n>', 'the size of each command', wholeNumber())
  .parse();
const [layer] = program.processedArgs;
const workload = program.opts();

/** Allocates each command when it is proposed, as a client does. */
const newCommands = (length: number): Commands<Uint8Array> => ({
  length,
  at: (i) => (i < length ? new Uint8Array(workload.commandBytes) : undefined),
});

const group =
  layer === 'core'
    ? new ThreeCores()
    : await ThreeMembers.found(counter, layer === 'wire' ? throughWireFormat : undefined);

if (globalThis.gc === undefined) throw new Error('the benchmark needs --expose-gc');
// V8 specializes its code for the callbacks of the first `commit`, and compiles it again during the second.
for (let i = 0; i < 2; i++) {
  await group.commit(newCommands(workload.warmUp / 2), workload.inFlight);
  globalThis.gc();
}
const before = process.cpuUsage();
await group.commit(newCommands(workload.commands), workload.inFlight);
const { user, system } = process.cpuUsage(before);
const expected = (workload.warmUp + workload.commands) * workload.commandBytes;
for (const applied of group.states) {
  if (applied !== expected) throw new Error(`a member applied ${applied} bytes instead of ${expected}`);
}
console.log((user + system) / workload.commands);
process.exit();
