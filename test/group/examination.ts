/**
 * Runs clients that use only `Group` while members crash, are partitioned and return. The clients' history must be
 * linearizable, with each command applied at most once (C1 to C4).
 */
import { seededRandom } from '../../src/core/random.ts';
import { HistoryClients, type Service } from '../../toolkit/testing/history-clients.ts';
import { turns } from './groups.ts';
import { TroubledGroup } from './troubled-group.ts';

const troubleMs = 12_000;

/** Returns `count` consecutive seeds. They are fixed unless `FC_SEED` is set, as `npm run soak` does. */
export function seeds(count: number): number[] {
  return Array.from({ length: count }, (_, i) => Number(process.env.FC_SEED ?? 1) + i);
}

interface ExaminationOptions {
  readonly outbox?: boolean;
  /** Wraps the service that clients call, for example to inject a client bug. */
  readonly service?: (of: Service) => Service;
}

interface Examination {
  readonly clients: HistoryClients;
  readonly troubled: TroubledGroup;
}

export async function examine(
  seed: number,
  { outbox = false, service = (of) => of }: ExaminationOptions = {},
): Promise<Examination> {
  const troubled = new TroubledGroup({ random: seededRandom(seed, 1), outbox });
  const { groups } = troubled;
  const { clock } = groups;
  const clients = new HistoryClients({
    random: seededRandom(seed, 2),
    clients: 4,
    thinkMs: 120,
    pause: (milliseconds) =>
      new Promise((resolve) => {
        clock.after(milliseconds, resolve);
      }),
    services: () => troubled.services().map(service),
  });
  troubled.learned = (id, answer) => {
    clients.learn(id, answer);
  };
  while (clock.now() < troubleMs) {
    await turns();
    clock.pass(5);
  }
  troubled.heal();
  await groups.ended(clients.stop());
  await groups.until(() => troubled.isSettled, 'equal states');
  await turns();
  return { clients, troubled };
}

/** Totals over all runs, used to check that the runs exercised each kind of fault and outcome. */
export class Total {
  done = 0;
  unknown = 0;
  notDone = 0;
  expired = 0;
  learned = 0;
  kept = 0;
  restarts = 0;
  changes = 0;

  add({ clients, troubled }: Examination): void {
    const { history } = clients;
    const unknown = history.filter(({ returned }) => returned === null).length;
    this.done += history.length - unknown;
    this.unknown += unknown;
    this.notDone += clients.notDone;
    this.expired += clients.expired;
    this.learned += clients.learned;
    this.kept += troubled.kept.size;
    this.restarts += troubled.restarts;
    this.changes += troubled.leaders.size - 1;
  }
}
