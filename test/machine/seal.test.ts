/** The seal in the apply loop and in snapshots. `test/host/seals.long.test.ts` has the members that send it. */
import { describe, expect, test } from 'vitest';
import { encode } from '../../src/encoding/msgpack.ts';
import {
  encodeCommand,
  encodePayload,
  encodeUpgrade,
  maxVersion,
  type SessionId,
} from '../../src/machine/log/log-command.ts';
import type { MachineDefinition } from '../../src/machine/machine.ts';
import { defineMachine, type ReducerMachine } from '../../src/machine/define/reducer.ts';
import { ReplicatedMachine } from '../../src/machine/replicated-machine.ts';
import { haltingPayload, sealingUpgrade, sealSession } from '../../src/machine/log/disguises.ts';
import type { SealTerms } from '../../src/machine/environment/seal.ts';
import { statelessMachine } from '../../src/machine/define/stateless-machine.ts';
import { callEntry } from './log.ts';

type Machine = ReducerMachine<readonly unknown[], string, null>;

const readings = {
  clock: () => Date.now(),
  random: () => Math.random(),
  zone: () => new Intl.DateTimeFormat().resolvedOptions().timeZone,
} as const;

/** Records what its rules see. */
function probe(options: object = {}): Machine {
  return defineMachine({
    name: 'probe',
    initial: [] as readonly unknown[],
    apply: (seen, what: string, { random }) => ({
      state: [...seen, what === 'die' ? random.below(2 ** 32) : readings[what as keyof typeof readings]()],
      result: null,
    }),
    ...options,
  });
}

const terms: SealTerms = {
  timeZone: 'Asia/Kathmandu',
  locale: 'de-DE',
  seed: [1, 2],
  options: { pinned: true, region: 'group' },
};

/** A log, and a replica that applies it. Entry n has the wall-clock time n seconds. */
class Log {
  readonly replica: ReplicatedMachine<readonly unknown[], string, null>;
  readonly #entries: ReturnType<typeof callEntry>[] = [];
  readonly #sequences = new Map<SessionId, number>();

  constructor(machine: Machine) {
    this.replica = new ReplicatedMachine(machine);
  }

  add(payload: Uint8Array, versionLimit = 1, session = 'user@0' as SessionId): unknown {
    const sequence = (this.#sequences.get(session) ?? 0) + 1;
    const entry = callEntry(payload, { index: this.#entries.length + 1, session, sequence, versionLimit });
    this.#entries.push(entry);
    const effect = this.replica.apply(entry);
    if (effect?.kind === 'effect') this.#sequences.set(session, sequence);
    return effect?.kind === 'effect' ? effect.verdict.kind : effect;
  }

  lockOut(versionLimit = maxVersion): unknown {
    return this.add(haltingPayload, versionLimit, sealSession('ann', 1, 0));
  }

  seal(given: Partial<SealTerms> = {}): this {
    this.lockOut();
    this.add(sealingUpgrade(1, { ...terms, ...given }), 1, sealSession('ann', 1, 0));
    return this;
  }

  /** Applies a command, and returns what it has seen. */
  read(what: string): unknown {
    const { definition, version } = this.replica;
    this.add(encodeCommand(definition.forProposals(version ?? 1), what), version ?? 1);
    return this.replica.state.at(-1);
  }

  replayedBy<State, Command>(
    machine: MachineDefinition<State, Command, null>,
  ): ReplicatedMachine<State, Command, null> {
    const replica = new ReplicatedMachine(machine);
    for (const entry of this.#entries) replica.apply(entry);
    return replica;
  }
}

describe('C33 a sealed group', () => {
  test('pins the clock after the seal, and not before it', () => {
    const log = new Log(probe());
    expect(log.read('clock')).toBeGreaterThan(1e12);
    expect(log.seal().read('clock')).toBe(4000);
  });

  test.each(['die', 'random'])('draws each %s from its own seed', (what) => {
    const drawn = (seed: SealTerms['seed']): unknown => new Log(probe()).seal({ seed }).read(what);
    expect(drawn([1, 2])).toBe(drawn([1, 2]));
    expect(new Set([drawn([1, 2]), drawn([1, 3]), drawn([2, 2])]).size).toBe(3);
  });

  test('keeps the numbers that its stored commands have drawn', () => {
    const log = new Log(probe()).seal();
    expect([log.read('die'), log.read('random')]).toEqual([3_649_877_174, 0.5811380050340795]);
  });

  test('follows the recorded options of its version, whatever the code says later', () => {
    const log = new Log(probe({ utc: true })).seal({ options: { pinned: true, region: 'utc' } });
    const seen = [log.read('zone'), log.read('clock')];
    expect(seen).toEqual(['UTC', 4000]);
    for (const edited of [probe(), probe({ pinned: false, utc: false })]) {
      expect(log.replayedBy(edited).state).toEqual(seen);
      expect(log.replayedBy(edited).running.regionUnder(log.replica.seal)).toEqual({
        timeZone: 'UTC',
        locale: 'en-US',
      });
    }
  });

  test('records what the options of a version mean', () => {
    const recorded = [{}, { utc: true }, { utc: false }, { pinned: false }].map((it) => probe(it).sealedOptionsOf?.(1));
    expect(recorded).toEqual([
      { pinned: true, region: 'group' },
      { pinned: true, region: 'utc' },
      { pinned: true, region: 'own' },
      { pinned: false, region: 'group' },
    ]);
    expect(new Log(probe()).seal({ options: { pinned: false, region: 'own' } }).read('clock')).toBeGreaterThan(1e12);
  });

  test('takes only the options from a later upgrade, and nothing from a second seal', () => {
    const log = new Log(probe({ version: 2, previous: probe() })).seal();
    const other = {
      timeZone: 'UTC',
      locale: 'fr-FR',
      seed: [7, 7],
      options: { pinned: false, region: 'own' },
    } as const;
    log.add(sealingUpgrade(1, other));
    expect(log.replica.seal).toEqual({ ...terms, index: 2, version: 1, strictSince: null });
    log.add(sealingUpgrade(2, other), 2);
    expect(log.replica.seal).toEqual({ ...terms, index: 2, version: 2, options: other.options, strictSince: null });
  });

  test('runs a reducer that another one calls as its caller runs', () => {
    const inner = probe();
    const outer: Machine = defineMachine({
      name: 'probe',
      initial: inner.initial,
      apply: (...given) => inner.apply(...given),
    });
    expect(new Log(outer).read('clock')).toBeGreaterThan(1e12);
    expect(new Log(outer).seal({ options: { pinned: true, region: 'utc' } }).read('zone')).toBe('UTC');
  });
});

describe('C34 the entries of a seal', () => {
  test('a lockout is no upgrade', () => {
    const log = new Log(probe());
    expect([log.lockOut(), log.replica.version, log.replica.sealing.state]).toEqual([
      'applied',
      null,
      { kind: 'lockout', hasStrictLockout: false },
    ]);
    expect(log.seal().replayedBy(statelessMachine).version).toBe(1);
  });

  test('a lockout with the ordinary limit is rejected, and terms without a lockout are ignored', () => {
    const log = new Log(probe({ version: 2, previous: probe() }));
    expect(log.lockOut(1)).toBe('rejected');
    expect([log.add(sealingUpgrade(1, terms)), log.add(sealingUpgrade(2, terms), 2)]).toEqual([null, null]);
    expect([log.replica.version, log.replica.sealing.state]).toEqual([1, { kind: 'open' }]);
  });

  test('an upgrade and its seal take effect together, or not at all', () => {
    const migrate = (seen: readonly unknown[]): readonly unknown[] => {
      if (seen.length === 1) throw new Error('not now');
      return [Date.now()];
    };
    const log = new Log(probe({ version: 2, previous: probe(), migrate }));
    log.add(encodeCommand(probe(), 'die'));
    log.lockOut();
    expect([log.add(sealingUpgrade(2, terms), 2), log.replica.seal]).toEqual(['rejected', null]);
    log.add(encodeCommand(probe(), 'die'));
    expect([log.add(sealingUpgrade(2, terms), 2), log.replica.seal?.index]).toEqual(['applied', 5]);
    expect(log.replica.state).toEqual([5000]);
  });

  test.each([[[]], [['UTC', 'en-US', -1, 0]], [['a b', 'en-US', 0, 0]], [['UTC', 'en-US', 0, 0, true, 'moon']]])(
    'the malformed terms %j are rejected',
    (fields) => {
      const log = new Log(probe());
      log.lockOut();
      const outcome = log.add(encodePayload({ kind: 'upgrade', version: 1, terms: encode(fields) }));
      expect([outcome, log.replica.seal]).toEqual(['rejected', null]);
    },
  );

  test('an upgrade without terms leaves the options to its code', () => {
    const log = new Log(probe({ version: 2, previous: probe(), utc: true })).seal();
    log.add(encodeUpgrade({ version: 2 }), 2);
    expect([log.read('zone'), log.read('clock')]).toEqual(['UTC', 5000]);
  });

  test.each([
    ['open', (log: Log) => log.read('die')],
    ['lockout', (log: Log) => log.lockOut()],
    ['sealed', (log: Log) => log.seal()],
  ])('a snapshot of a group that is %s restores that', (kind, prepare) => {
    const log = new Log(probe());
    prepare(log);
    for (const machine of [probe(), statelessMachine] as MachineDefinition<unknown, never, unknown>[]) {
      const restored = new ReplicatedMachine(machine);
      restored.restore(log.replica.snapshot());
      expect(restored.sealing.state).toEqual({ ...log.replica.sealing.state, kind });
      expect([restored.version, restored.running.dueSince, restored.minDurableCopies]).toEqual([
        log.replica.version,
        null,
        null,
      ]);
    }
  });
});
