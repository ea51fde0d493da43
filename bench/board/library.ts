/** Measures the library alone on the starter's board, in Node. The baseline is Yjs with a `Y.Map` for each card. */
import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import * as Y from 'yjs';
import { middleOf } from '../../scripts/shared/figures.ts';
import { joinGroup } from '../../src/node/index.ts';
import { createTransport } from '../../src/transport/custom/index.ts';
import { cpuMsOf, type Measure, type Report, timed } from '../measure.ts';
import { step } from '../watchdog.ts';
import { type BoardGroup, cardOf, countCards, editsOf, loadYjs, memberOptions, planOf, yjsBoard } from './workload.ts';

/** The JIT compiler needs several rounds, because a newcomer runs most of its code only once. */
const warmUpRounds = 3;
const changesPerRound = 10;

export interface Founder {
  readonly child: ChildProcess;
  readonly invite: string;
  readonly cards: number;
  /** What it sends to a newcomer. */
  readonly start: 'log' | 'snapshot';
}

interface Repeats {
  readonly warmUps: number;
  readonly rounds: number;
}

export interface Newcomer {
  readonly group: BoardGroup;
  readonly disconnect: () => void;
}

export async function startFounder(cards: number, start: Founder['start'], edits = 0): Promise<Founder> {
  step(`a member to add ${cards} cards`);
  const child = fork(new URL('founder.ts', import.meta.url), [String(cards), start, String(edits)], {
    serialization: 'advanced',
  });
  const [invite] = (await once(child, 'message')) as [string];
  return { child, invite, cards, start };
}

/** Joins with a new identity, and resolves when the state has all cards. */
export async function join({ child, invite, cards }: Founder): Promise<Newcomer> {
  child.send('connect');
  const transport = createTransport();
  const channel = transport.addChannel({ send: (message) => void child.send(message) });
  const receive = (message: Uint8Array): void => channel.receive(message);
  child.on('message', receive);
  // With `waiting`, the call waits for the state however long that takes.
  const group = await joinGroup({ ...memberOptions, transport, invite, waiting: () => undefined });
  const received = countCards(group.state);
  if (received !== cards) throw new Error(`a newcomer has ${received} cards instead of ${cards}`);
  const disconnect = (): void => {
    child.off('message', receive);
    channel.close();
    child.send('disconnect');
  };
  return { group, disconnect };
}

async function measureNewcomer(report: Report, founder: Founder, { warmUps, rounds }: Repeats): Promise<void> {
  const { cards, start } = founder;
  const update = Y.encodeStateAsUpdate(yjsBoard(cards));
  const samples: number[] = [];
  const floors: number[] = [];
  for (let round = -warmUps; round < rounds; round++) {
    step(`a newcomer to get ${cards} cards`);
    let newcomer: Newcomer | undefined;
    const sample = await cpuMsOf(async () => {
      newcomer = await join(founder);
    });
    newcomer?.group.close();
    newcomer?.disconnect();
    const floor = await cpuMsOf(() => loadYjs([update], cards));
    if (round < 0) continue;
    samples.push(sample);
    floors.push(floor);
  }
  report({ name: `board.${cards}.newcomer.${start}`, ...middleOf(samples), floor: middleOf(floors).value, unit: 'ms' });
}

/** Measures a member without a connection that has as many pending commands as cards. */
async function measureOffline(report: Report, founder: Founder, rounds: number): Promise<void> {
  const { cards } = founder;
  step(`${cards} offline changes`);
  const { group, disconnect } = await join(founder);
  disconnect();
  const edits = editsOf(cardOf(0), cards + (warmUpRounds + rounds) * changesPerRound);
  const change = (count: number): void => {
    for (const edit of edits.splice(0, count)) {
      const proposed = group.propose(edit, { timeoutMs: Infinity });
      // Closing the group rejects it.
      proposed.catch(() => undefined);
      if (group.predict(proposed).kind !== 'applied') throw new Error('an offline change was not predicted');
    }
  };
  change(cards);

  const { optimistic } = group;
  const readsPerCall = 1000;
  const read = (): void => {
    for (let i = 0; i < readsPerCall; i++) if (group.optimistic !== optimistic) throw new Error('the state changed');
  };
  const [readMs = Number.NaN] = timed(rounds, [read]);
  report({ name: `board.${cards}.optimistic-read`, value: (1000 * readMs) / readsPerCall, unit: 'µs', n: rounds });

  const doc = yjsBoard(cards);
  // Yjs encodes an update only if somebody listens, as its providers do.
  doc.on('update', () => undefined);
  const card = doc.getArray<Y.Map<string>>('todo').get(0);
  const changeYjs = (count: number): void => {
    for (let i = 0; i < count; i++) card.set('text', `Edit ${i}`);
  };
  changeYjs(cards);
  const samples: number[] = [];
  const floors: number[] = [];
  for (let round = -warmUpRounds; round < rounds; round++) {
    const sample = await cpuMsOf(() => change(changesPerRound));
    const floor = await cpuMsOf(() => changeYjs(changesPerRound));
    if (round < 0) continue;
    samples.push(sample / changesPerRound);
    floors.push(floor / changesPerRound);
  }
  group.close();
  report({ name: `board.${cards}.offline-change`, ...middleOf(samples), floor: middleOf(floors).value, unit: 'ms' });
}

export const boardLibrary: Measure = async (report, options) => {
  const { sizes, rounds } = planOf(options);
  for (const cards of sizes) {
    const skipping = await startFounder(cards, 'snapshot');
    await measureNewcomer(report, skipping, { warmUps: warmUpRounds, rounds });
    await measureOffline(report, skipping, rounds);
    skipping.child.kill();

    const replaying = await startFounder(cards, 'log');
    // A replay of a large board takes seconds.
    await measureNewcomer(report, replaying, { warmUps: 0, rounds: Math.min(rounds, 3) });
    replaying.child.kill();
  }
};
