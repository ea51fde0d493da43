/** Browsers with disks that share one group, and that reload and sign out in virtual time. */
import { expect } from 'vitest';
import type { Host } from '../../src/host/host.ts';
import type { AutopilotOption } from '../../src/host/opening-options.ts';
import {
  cancelSignOut,
  type Loss,
  lossesInMemory,
  resignVotes,
  type SignOutTarget,
  stopGroups,
} from '../../src/host/signing-out.ts';
import { StoredCopy } from '../../src/host/stored-copy.ts';
import { unwitnessedLosses } from '../../src/host/stored-loss.ts';
import { makeIdentity } from '../../src/identity/host-keys.ts';
import type { MachineDefinition } from '../../src/machine/machine.ts';
import type { Group } from '../../src/group/group.ts';
import { MemoryDatabase } from '../../src/storage/memory.ts';
import { list, signalingUrl, Tabs } from './tabs.ts';

type Machine = MachineDefinition<unknown, string, number>;

export interface Page {
  readonly host: Host;
  readonly group: Group<unknown, string, number>;
}

export class Team extends Tabs {
  readonly #autopilot: AutopilotOption;
  readonly #machine: Machine;
  readonly #pages: Page[] = [];
  #invite: string | undefined;

  private constructor(autopilot: AutopilotOption, machine: Machine) {
    super();
    this.#autopilot = autopilot;
    this.#machine = machine;
  }

  /** Opens `count` browsers, of which the first leads, and commits a command. */
  static async meet(count: number, autopilot: AutopilotOption, machine: Machine = list): Promise<Team> {
    const team = new Team(autopilot, machine);
    for (let i = 0; i < count; i++) await team.visit(i);
    await team.pass(4000);
    await team.write(0);
    return team;
  }

  get target(): SignOutTarget {
    return { group: this.page(0).group.id, rooms: [], serverKey: null };
  }

  page(number: number): Page {
    return this.#pages[number] ?? expect.unreachable();
  }

  /** Opens the group in a browser, or reloads its page. */
  async visit(number: number, invite: string | undefined = this.#invite, settleMs = 300): Promise<void> {
    this.#pages[number]?.host.close();
    this.databases[number] ??= Object.assign(new MemoryDatabase(await makeIdentity()), {
      durability: 'strict' as const,
    });
    const host = this.open(number);
    const options = { autopilot: this.#autopilot };
    const group = await this.opened(
      invite === undefined
        ? host.create(this.#machine, signalingUrl, options)
        : host.join(this.#machine, invite, options),
    );
    this.#invite ??= group.invite;
    this.#pages[number] = { host, group };
    await this.pass(settleMs);
  }

  async leave(...numbers: readonly number[]): Promise<void> {
    for (const number of numbers) {
      this.page(number).group.close();
      await this.pass(300);
    }
  }

  /** Commits a command, and returns the number of all commands. */
  async write(number: number): Promise<number> {
    const count = await this.outcome(this.page(number).group.propose('command'));
    await this.pass(300);
    return count;
  }

  /** Returns what a sign-out would lose now. */
  async losses(number: number, resigns = false): Promise<Loss[]> {
    const { host } = this.page(number);
    const inMemory = [...lossesInMemory(host, this.target), ...(resigns ? resignVotes(host, this.target) : [])];
    if (resigns) inMemory.push(...(await unwitnessedLosses(host, this.target)));
    const [copy] = await StoredCopy.find(this.databases[number] ?? expect.unreachable(), this.target);
    const stored = await copy?.loss();
    return stored ? [...inMemory, stored] : inMemory;
  }

  /** Runs the steps of `signOut` in several browsers at once. Returns `done`, or what each has refused to lose. */
  async signOut(...numbers: readonly number[]): Promise<string[]> {
    const results = await this.outcome(Promise.all(numbers.map((number) => this.#signOut(number))), 50);
    await this.pass(300);
    return results;
  }

  async discard(number: number): Promise<void> {
    await this.outcome(stopGroups(this.page(number).host, this.target));
    await this.pass(300);
  }

  async #signOut(number: number): Promise<string> {
    const { host } = this.page(number);
    const loss = (await this.#check(number, false)) ?? (await this.#check(number, true));
    if (loss === undefined) {
      await stopGroups(host, this.target);
      return 'done';
    }
    cancelSignOut(host, this.target);
    return loss.vote === undefined ? 'data' : 'vote';
  }

  async #check(number: number, resigns: boolean): Promise<Loss | undefined> {
    const deadline = this.clock.now() + (resigns ? 5000 : 3000);
    for (;;) {
      const losses = (await this.losses(number, resigns)).filter(({ vote }) => resigns || vote === undefined);
      if (losses.length === 0 || this.clock.now() >= deadline) return losses.find(({ vote }) => vote !== 'spare');
      await new Promise<void>((resolve) => void this.clock.after(200, resolve));
    }
  }
}
