/**
 * Records a simulated run for visualization: member events, messages in flight, and the state of processes and links.
 * `trace/records.ts` defines the format.
 */
import type { TraceEvent } from '../../../src/core/trace.ts';
import type { Entry } from '../../../src/core/types.ts';
import { decodeCommand } from '../../../src/machine/log/entries.ts';
import { decodeLogCommand } from '../../../src/machine/log/log-command.ts';
import { diskLost } from '../../trace/picture.ts';
import {
  type Condition,
  eventRecord,
  type LinkRecord,
  messageRecord,
  type TraceRecord,
  votersText,
} from '../../trace/records.ts';
import { type RegisterCommand, registers, type Registers } from '../clients/register-machine.ts';
import type { Flight } from '../cluster/delivery.ts';
import { type ImpairedPath, nodeId } from '../cluster/network.ts';
import type { SimGroupInit } from '../cluster/sim-group.ts';
import type { AnyGroup, AnyProcess } from '../faults/fault-context.ts';

/** The interval at which link states are sampled, in milliseconds. */
const linksEveryMs = 50;

/** Returns the applied state of a process as text; undefined if it is not to be recorded. */
type DescribeState = (process: AnyProcess) => string | undefined;

export class RunRecorder {
  #records: TraceRecord[] = [];
  /** The last recorded condition of each process, by name. */
  readonly #conditions: Map<string, string> = new Map();
  #links = '[]';
  #linksAt = 0;
  readonly #describeState: DescribeState;

  constructor(describeState: DescribeState = () => undefined) {
    this.#describeState = describeState;
  }

  /** Returns the `SimGroup` callbacks that feed this recorder. */
  hooks(group: () => AnyGroup): Pick<SimGroupInit<never, never, never>, 'listener' | 'narrator' | 'flights' | 'looks'> {
    return {
      listener: (event) => this.traced(event, group().queue.now),
      narrator: (at, text) => {
        if (text.startsWith('fault ')) this.add({ at, name: 'Note', text, nodes: [] });
      },
      flights: (flight) => this.flies(flight, flight.sent),
      looks: () => this.look(group()),
    };
  }

  /** Removes and returns all records since the last call, in chronological order. */
  take(): readonly TraceRecord[] {
    const records = this.#records;
    this.#records = [];
    return records;
  }

  get isEmpty(): boolean {
    return this.#records.length === 0;
  }

  add(record: TraceRecord): void {
    this.#records.push(record);
  }

  traced(event: TraceEvent, at: number): void {
    this.add(eventRecord(event, at, textOf));
  }

  /** Records a message in flight. Called again if the message is delayed or dropped. */
  flies({ id, message, sent, due, lost }: Flight, at: number): void {
    this.add({ at, name: 'Flight', id, msg: messageRecord(message), sent, due, lost });
  }

  /** Records changes in the condition of processes and links. Called after each event of the run. */
  look(group: AnyGroup): void {
    const at = group.queue.now;
    for (const process of group.processes) {
      const condition = conditionOf(process);
      const troubles = troublesOf(process);
      const appliedState = this.#describeState(process);
      const told = [condition, ...troubles, appliedState].join();
      if (this.#conditions.get(process.name) === told) continue;
      this.#conditions.set(process.name, told);
      this.add({
        at,
        name: 'Condition',
        node: process.id,
        condition,
        troubles,
        ...(appliedState !== undefined && { appliedState }),
      });
    }
    if (at >= this.#linksAt + linksEveryMs) this.lookAtLinks(group);
  }

  lookAtLinks(group: AnyGroup): void {
    this.#linksAt = group.queue.now;
    const links = group.network.impaired.map(linkRecord);
    const told = JSON.stringify(links);
    if (told === this.#links) return;
    this.#links = told;
    this.add({ at: this.#linksAt, name: 'Links', links });
  }
}

function linkRecord({ from, to, isCut, loss, delayMs }: ImpairedPath): LinkRecord {
  return { from: nodeId(from), to: nodeId(to), isCut, ms: delayMs, loss: loss / 10 };
}

function conditionOf(process: AnyProcess): Condition {
  if (process.isLoading) return 'starting';
  if (!process.isRunning) return 'gone';
  return process.isFrozen ? 'frozen' : 'running';
}

function troublesOf({ clock, diskFaults, isGone, isRemoved }: AnyProcess): readonly string[] {
  return [
    ...(isGone && !isRemoved ? [diskLost] : []),
    ...(clock.isClamped ? ['hidden'] : []),
    ...(diskFaults.quota < Number.POSITIVE_INFINITY ? ['disk full'] : []),
  ];
}

/** Returns a short label for an entry's command or configuration; undefined if it has none. */
export function textOf(entry: Entry): string | undefined {
  const { kind, data } = entry;
  if (kind === 'configuration') return votersText(entry);
  try {
    if (kind === 'empty') return undefined;
    if (data.byteLength === 0) return '·';
    const decoded = decodeCommand(registers, decodeLogCommand(data).payload);
    return decoded === null ? undefined : commandText(decoded.command);
  } catch {
    return undefined;
  }
}

/** Lists the registers as `x: 1, list: [1, 2]`. */
export function registersText({ values }: Registers): string {
  return Object.entries(values)
    .map(([key, value]) => `${key}: ${Array.isArray(value) ? `[${value.join(', ')}]` : String(value)}`)
    .join(', ');
}

export function commandText({ key, input }: Pick<RegisterCommand, 'key' | 'input'>): string {
  switch (input.operation) {
    case 'put':
      return `${key} = ${input.value}`;
    case 'append':
      return `${key} + ${input.value}`;
    case 'cas':
      return `${key}: ${input.value[0]} → ${input.value[1]}`;
    case 'get':
      return `${key}?`;
  }
}
