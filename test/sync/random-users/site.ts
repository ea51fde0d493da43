/** The real server with accounts, the application's backend, and the operator. */
import assert from 'node:assert/strict';
import type { GroupId } from '../../../src/ids.ts';
import type { Operations } from '../../../src/server/namespaces/operations.ts';
import type { Dice } from '../../../toolkit/world/dice.ts';
import type { Scheduler } from '../../../toolkit/world/scheduler.ts';
import type { LinkWatch } from '../../server-simulation/link-watch.ts';
import { noSizeLimit } from '../../server-simulation/plan.ts';
import { Report } from '../../server-simulation/report.ts';
import { SimServer } from '../../server-simulation/server.ts';
import { Network } from '../../server-simulation/world/pipes.ts';
import type { RawRow } from '../../storage/raw-search.ts';
import { list, type ListCommand, type ListGroup, type ListState } from './list.ts';

export interface Backup {
  readonly path: string;
  readonly createdAt: number;
}

const name = 'list';

async function orThrow<Result>(call: Promise<Result | Error> | undefined): Promise<Result> {
  const result = await (call ?? assert.fail('the server is down'));
  if (result instanceof Error) throw result;
  return result;
}

export class Site {
  readonly server: SimServer;
  readonly #scheduler: Scheduler;
  #group: ListGroup | null = null;

  constructor(scheduler: Scheduler, dice: Dice) {
    const backups = { backupEveryMs: 2000, backupsKept: 100 };
    const plan = { ...backups, closeAfterMs: 10_000, forgetAfterMs: null, keepsVote: true, maxGroupBytes: noSizeLimit };
    this.#scheduler = scheduler;
    this.server = new SimServer(new Network(scheduler, dice), plan, new Report(() => scheduler.now));
    this.server.accounts = {
      authorize: ({ headers }) => {
        const user = headers.get('authorization')?.replace('Bearer ', '');
        return user === undefined ? true : { user, name: user, role: 'editor' };
      },
      // oxlint-disable-next-line typescript/no-unsafe-class-instance-assignment -- the server simulation checks links
      links: new Proxy({}, { get: () => () => undefined }) as LinkWatch,
      succeeded: () => undefined,
    };
  }

  get address(): string {
    return this.server.addressOf(name);
  }

  get id(): GroupId {
    return this.#group?.id ?? assert.fail('the backend has not opened the group');
  }

  /** Runs a request handler of the backend, which keeps the group open between requests. */
  inBackend<Result>(handler: (group: ListGroup) => Promise<Result>): Promise<Result> {
    return orThrow(
      this.server.serving?.request(async (backend) => {
        if (this.#group?.status().stopped !== null) this.#group = await backend.open({ name, machine: list });
        return handler(this.#group);
      }),
    );
  }

  read(): Promise<ListState> {
    return this.inBackend(async (group) => (await group.read()).value);
  }

  propose(command: ListCommand): Promise<null> {
    return this.inBackend((group) => group.propose(command));
  }

  /** Oldest first. */
  backups(): Backup[] {
    const files = this.server.files.find(new RegExp(`^${this.id}\\..*\\.flotilla$`));
    return files.toSorted((one, other) => one.createdAt - other.createdAt);
  }

  async rollBack({ path }: Backup): Promise<void> {
    await this.#operate((operations) => operations.restore({ path }));
    // Otherwise concurrent requests would each open the group.
    await this.read();
  }

  async deleteGroup(): Promise<void> {
    await this.#operate((operations) => operations.delete({ name }));
  }

  #operate<Result>(command: (operations: Operations) => Promise<Result>): Promise<Result> {
    return orThrow(
      this.server.serving?.command((operations) => {
        this.#group?.close();
        return command(operations);
      }),
    );
  }

  /** Everything in the server's store. */
  rows(): Promise<readonly RawRow[]> {
    return this.server.disk.copy().open(this.#scheduler.director).iterator({}).all();
  }
}
