/**
 * Crashes of whole members in Node, for `npm run soak`: three processes form a group, over WebRTC and with LevelDB
 * stores, under a constant load of commands. Kills one of them, or all at once. Then starts them again, and compares
 * their state with what was acknowledged before.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { createSignalingServer, type SignalingServer } from '../../../signaling-server/index.ts';
import { type Random, seededRandom } from '../../../src/core/random.ts';
import type { GroupId } from '../../../src/ids.ts';
import { LevelDatabase } from '../../../src/storage/key-value/leveldb.ts';
import { checkMemberStates, Ledger } from './ledger.ts';
import { type ProcessRequest, lineReader, type ProcessReport } from './messages.ts';

const script = fileURLToPath(new URL('member-process.ts', import.meta.url));
const members = 3;
const inFlight = 4;
const longestLifeMs = 1000;

const settleTimeoutMs = 60_000;

/** Waits until a condition holds. @throws Error after a minute, with what does not hold */
async function until(condition: () => Promise<boolean> | boolean, what: () => string): Promise<void> {
  const end = performance.now() + settleTimeoutMs;
  while (!(await condition())) {
    if (performance.now() > end) throw new Error(`after ${settleTimeoutMs} ms: ${what()}`);
    await sleep(20);
  }
}

/** One process, from its start to its end. */
class Process {
  readonly #child: ChildProcess;
  readonly #said: (said: ProcessReport) => void;
  readonly #waiting: ((said: ProcessReport) => void)[] = [];
  #ended: string | null = null;
  #isKilled = false;
  readonly #closed: Promise<void>;
  /** Resolves when its member is open. */
  readonly opened: Promise<Extract<ProcessReport, { kind: 'opened' }>>;

  constructor(directory: string, address: string, said: (said: ProcessReport) => void) {
    const args = [script, directory, address];
    const child = spawn(process.execPath, args, { stdio: ['pipe', 'pipe', 'inherit'] });
    this.#child = child;
    this.#said = said;
    child.stdout.on(
      'data',
      lineReader((line) => this.#read(JSON.parse(line) as ProcessReport)),
    );
    // A write to a process that was just killed fails with an event, not with an exception.
    child.stdin.on('error', () => undefined);
    this.#closed = once(child, 'close').then(([code, signal]) => {
      this.#ended = `status ${String(code)}, signal ${String(signal)}`;
    });
    this.opened = this.next('opened');
    // A process may be killed before its member is open, when no caller waits for it.
    this.opened.catch(() => undefined);
  }

  #read(message: ProcessReport): void {
    this.#said(message);
    for (const told of this.#waiting.splice(0)) told(message);
  }

  ask(asked: ProcessRequest): void {
    this.#child.stdin?.write(`${JSON.stringify(asked)}\n`);
  }

  /** The next message of one kind. */
  async next<Kind extends ProcessReport['kind']>(kind: Kind): Promise<Extract<ProcessReport, { kind: Kind }>> {
    let found: ProcessReport | null = null;
    const listen = (said: ProcessReport): void => {
      if (said.kind === kind) found = said;
      else this.#waiting.push(listen);
    };
    this.#waiting.push(listen);
    await until(
      () => {
        if (this.#ended !== null)
          throw new Error(`a process has ended${this.#isKilled ? '' : ' by itself'}: ${this.#ended}`);
        return found !== null;
      },
      () => `a process did not report ${kind}`,
    );
    return found as unknown as Extract<ProcessReport, { kind: Kind }>;
  }

  async kill(): Promise<void> {
    this.#isKilled = true;
    this.#child.kill('SIGKILL');
    await this.#closed;
  }
}

class MembersVictim {
  readonly #root: string = mkdtempSync(join(tmpdir(), 'flotilla-crash-'));
  readonly #signaling: SignalingServer;
  readonly #random: Random;
  readonly ledger: Ledger;
  #processes: Process[] = [];
  #invite = '';
  #group = '' as GroupId;
  #round = 0;
  /** A contradiction that a process has reported. It is thrown by the next call that waits. */
  #contradiction: unknown = null;

  private constructor(signaling: SignalingServer, random: Random, ledger: Ledger) {
    this.#signaling = signaling;
    this.#random = random;
    this.ledger = ledger;
  }

  /** Creates the group. */
  static async open(random: Random, ledger: Ledger): Promise<MembersVictim> {
    const signaling = await createSignalingServer({ port: 0 });
    const victim = new MembersVictim(signaling, random, ledger);
    const first = victim.#start(0, signaling.url);
    const { invite, group } = await first.opened;
    victim.#invite = invite;
    victim.#group = group as GroupId;
    victim.#processes = [first];
    for (let i = 1; i < members; i++) victim.#processes.push(victim.#start(i, invite));
    await victim.#settle('gathered');
    return victim;
  }

  #directory(member: number): string {
    return join(this.#root, String(member));
  }

  #start(member: number, address: string): Process {
    return new Process(this.#directory(member), address, (said) => {
      if (said.kind !== 'acknowledged') return;
      try {
        this.ledger.acknowledge(said.said, said.leadership);
      } catch (error) {
        this.#contradiction ??= error;
      }
    });
  }

  /** Kills one process, or all three, with SIGKILL. */
  async kill(): Promise<void> {
    this.#round++;
    const before = this.ledger.acknowledgements;
    for (const [i, one] of this.#processes.entries()) one.ask({ kind: 'flood', name: `${this.#round}.${i}`, inFlight });
    const isEarly = this.#random.below(5) === 0;
    if (!isEarly) {
      await until(
        () => this.ledger.acknowledgements > before,
        () => 'no command was acknowledged',
      );
    }
    await sleep(this.#random.below(longestLifeMs));
    const all = [...this.#processes.keys()];
    await this.#killAndRestart(this.#random.below(2) === 0 ? all : [this.#random.below(members)]);
    // Sometimes kills them again while they are starting.
    while (this.#random.below(4) === 0) {
      await sleep(this.#random.below(longestLifeMs));
      await this.#killAndRestart([this.#random.below(members)]);
    }
    for (const one of this.#processes) await one.opened;
    for (const one of this.#processes) {
      const calm = one.next('calm');
      one.ask({ kind: 'calm' });
      await calm;
    }
    await this.#settle(`round ${this.#round}`);
  }

  /** The surviving members continue meanwhile. */
  async #killAndRestart(victims: readonly number[]): Promise<void> {
    await Promise.all(victims.map((i) => this.#at(i).kill()));
    for (const i of victims) {
      await this.#readVotes(i);
      this.#processes[i] = this.#start(i, this.#invite);
    }
  }

  #at(member: number): Process {
    const found = this.#processes[member];
    if (found === undefined) throw new Error(`there is no process ${member}`);
    return found;
  }

  /** Reads the votes that a killed process has on its disk, directly from its records. */
  async #readVotes(member: number): Promise<void> {
    const database = await LevelDatabase.open(this.#directory(member), { mustExist: true });
    try {
      const { hardStates } = await database.records(this.#group).read();
      const records = hardStates.map(([, record]) => record as Uint8Array);
      this.ledger.readVotes(`member ${member}`, records);
    } finally {
      await database.close();
    }
  }

  /** Waits until all members agree, and compares their state with all acknowledged commands. */
  async #settle(name: string): Promise<void> {
    const [first] = this.#processes;
    if (first === undefined) throw new Error('there is no process');
    const proposed = first.next('proposed');
    first.ask({ kind: 'propose', command: `settled ${name}` });
    const { result } = await proposed;
    if (!/^\d+$/.test(result)) throw new Error(`the group does not commit: ${result}`);
    let states: (readonly string[])[] = [];
    await until(
      async () => {
        states = await Promise.all(this.#processes.map((one) => this.#stateOf(one)));
        const lengths = states.map(({ length }) => length);
        return Math.min(...lengths) >= Number(result) && Math.min(...lengths) === Math.max(...lengths);
      },
      () => `the members have ${states.map(({ length }) => length).join(', ')} commands, of at least ${result}`,
    );
    checkMemberStates(this.ledger, states);
    if (this.#contradiction !== null) throw this.#contradiction as Error;
  }

  async #stateOf(one: Process): Promise<readonly string[]> {
    const said = one.next('state');
    one.ask({ kind: 'state' });
    return (await said).state;
  }

  async close(): Promise<void> {
    await Promise.all(this.#processes.map((one) => one.kill()));
    await this.#signaling.close();
    rmSync(this.#root, { recursive: true, force: true, maxRetries: 5 });
  }
}

const kills = 8;

/** @throws Error when the members contradict what was acknowledged, or nothing was */
export async function killMembers(seed: number): Promise<void> {
  const ledger = new Ledger();
  const victims = await MembersVictim.open(seededRandom(seed), ledger);
  try {
    for (let i = 0; i < kills; i++) await victims.kill();
    if (ledger.acknowledgements === 0) throw new Error('nothing was acknowledged, so nothing was tested');
    console.log(`${kills} kills, ${ledger.acknowledgements} acknowledged commands, ${ledger.votes} votes`);
  } finally {
    await victims.close();
  }
}
