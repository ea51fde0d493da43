/** A page that writes to a mounted server, and a consumer that stores its feed like a SQL table with a cursor. */
import { expect, onTestFinished } from 'vitest';
import type { Group } from '../../../../src/group/group.ts';
import type { Host } from '../../../../src/host/host.ts';
import { signalingOf } from '../../../../src/identity/invite.ts';
import type { MachineDefinition } from '../../../../src/machine/machine.ts';
import { defineMachine, type ReducerMachine } from '../../../../src/machine/define/reducer.ts';
import type { ChangesOptions, CursorStep, Resync } from '../../../../src/server/index.ts';
import { visitor } from '../../../cli/server-process.ts';
import { type Mounted, polling } from '../../mounted.ts';

export const name = 'shop';

export function count(state: number, command: string): { state: number; result: number } {
  if (command === 'bad') throw new Error('refused');
  return { state: state + 1, result: state + 1 };
}

/** Counts its commands, so the results of a complete feed are 1, 2, 3 and so on. */
export const counter: ReducerMachine<number, string, number> = defineMachine({
  name: 'orders',
  initial: 0,
  apply: count,
});

type Counter = MachineDefinition<number, string, number>;
export type Page = Group<number, string, number>;

export const upTo = (last: number): number[] => Array.from({ length: last }, (_, i) => i + 1);

/** Creates a group in a page, and waits until the server leads it. */
export async function openPage({ flotilla }: Mounted, machine: Counter = counter, host?: Host): Promise<Page> {
  const page = await (host ?? (await visitor())).create(machine, signalingOf(flotilla.address(name)));
  await expect
    .poll(() => page.status().member, polling)
    .toMatchObject({ role: 'follower', leader: expect.any(String) as unknown });
  return page;
}

/** Proposes commands of 100 kB. The server wants a snapshot after every 42 of them. */
export async function writeLarge(page: Page, commands: number): Promise<void> {
  for (let i = 0; i < commands; i++) await page.propose('x'.repeat(100_000));
}

export class Table {
  cursor: string | null = null;
  results: number[] = [];
  readonly resyncs: Resync<number>[] = [];

  /** Compares and sets the cursor. */
  step({ previous, cursor }: CursorStep): void {
    expect(previous).toBe(this.cursor);
    this.cursor = cursor;
  }

  readonly resync = (resync: Resync<number>): void => {
    this.step(resync);
    this.resyncs.push(resync);
    this.results = upTo(resync.state);
  };

  /** Consumes the feed until the result `last`, or until it ends. */
  async consume(
    { flotilla }: Pick<Mounted, 'flotilla'>,
    last: number,
    options: Partial<ChangesOptions<number, string, number>> = {},
  ): Promise<void> {
    for await (const change of flotilla.changes({
      name,
      machine: counter,
      feed: 'sql',
      after: this.cursor,
      ...options,
    })) {
      this.step(change);
      this.results.push(change.result);
      if (change.result === last) return;
    }
  }

  /** Consumes the feed in the background. Returns a function that stops it. */
  follow(
    server: Pick<Mounted, 'flotilla'>,
    options: Partial<ChangesOptions<number, string, number>> = {},
  ): () => Promise<void> {
    const stopped = new AbortController();
    const end = this.consume(server, Infinity, { ...options, signal: stopped.signal }).catch((error: unknown) => error);
    onTestFinished(() => stopped.abort());
    return async () => {
      stopped.abort();
      expect(await end).toMatchObject({ code: 'ABORTED' });
    };
  }

  async until(last: number): Promise<void> {
    await expect.poll(() => this.results, polling).toEqual(upTo(last));
  }
}
