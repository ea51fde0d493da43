/** Logs with entries of a machine version that the code lacks. */
import { expect, test } from 'vitest';
import { z } from 'zod';
import type { NodeId } from '../../src/core/types.ts';
import { founding } from '../../src/machine/apply/access-control-start.ts';
import { encodeOperation } from '../../src/features/access-control/table/operations.ts';
import { AccessTable } from '../../src/features/access-control/table/access-table.ts';
import type { HostId } from '../../src/ids.ts';
import { encodePayload, proofBytes, sessionId, signedMarker } from '../../src/machine/log/log-command.ts';
import type { MachineDefinition } from '../../src/machine/machine.ts';
import { encodeBounded } from '../../src/machine/data/plain-data.ts';
import { defineMachine } from '../../src/machine/define/reducer.ts';
import { ReplicatedMachine } from '../../src/machine/replicated-machine.ts';
import { callEntry, type EntryOptions } from './log.ts';

type Step = { readonly payload: Uint8Array } & Partial<EntryOptions>;

const command = (value: unknown, version = 1): Step => ({
  payload: encodePayload({ kind: 'command', version, body: encodeBounded(value) }),
});
const upgrade = (version: number): Step => ({ payload: encodePayload({ kind: 'upgrade', version }) });
const signed = ({ payload }: Step): Step => ({
  payload: Uint8Array.of(signedMarker, ...new Uint8Array(proofBytes), ...payload),
});

function begin(versionLimit: number): Step {
  const body = encodeOperation({ kind: 'begin', users: [{ device: 'A' as HostId, role: 'owner' }], invites: [] });
  return { payload: encodePayload({ kind: 'access-control', version: 1, body }), session: founding, versionLimit };
}

/** Returns the state after a log, or the message with which the machine has halted. */
function replay(definition: MachineDefinition<unknown, unknown, unknown>, ...steps: Step[]): unknown {
  const machine = new ReplicatedMachine(definition, undefined, definition.hasPeople && new AccessTable());
  for (const [i, { payload, ...more }] of steps.entries()) {
    const place = { index: i + 1, sequence: 1, session: sessionId('A.tab', i), proposer: 'A.1' as NodeId, ...more };
    const effect = machine.apply(callEntry(payload, place), payload[0] === signedMarker ? 'device' : 'none');
    if (effect?.kind === 'cannot-apply') return `${effect.error.code}: ${effect.error.message}`;
  }
  return machine.state;
}

const sum = {
  name: 'sum',
  version: 3,
  initial: 0,
  apply: (state: number, add: number) => ({ state: state + add, result: null }),
};
const controlled = defineMachine({ ...sum, may: 'editor' });
const needsVersion = (version: number): RegExp =>
  new RegExp(`^UPGRADE_REQUIRED.*deploy.*version ${version} in .previous.`);

test('P42 a version that starts with access control has it', () => {
  expect(replay(controlled, begin(1), signed(command(1)), command(10))).toBe(1);
});

test('P42 two concurrent upgrades do not hide the start of access control', () => {
  expect(replay(controlled, command(1), upgrade(2), upgrade(2), begin(2), signed(command(2, 2)))).toBe(3);
});

test('P42 an early attempt to enable access control is ignored', () => {
  expect(replay(controlled, command(1), begin(3), command(2), upgrade(3), begin(3), signed(command(4, 3)))).toBe(7);
});

test('P42 a signed command alone does not halt a group without access control', () => {
  expect(replay(controlled, command(1), signed(command(10)), command(2))).toBe(3);
});

test('P42 halts if the log does not show whether a version had access control', () => {
  expect(replay(controlled, command(1), upgrade(2), begin(3))).toMatch(needsVersion(2));
  expect(replay(controlled, command(1), upgrade(2), command(1), begin(2), signed(command(2, 2)))).toMatch(
    needsVersion(2),
  );
});

test('P42 a version after one with `may` has access control, even if it is missing', () => {
  const previous = defineMachine({ ...sum, version: 1, may: 'editor' });
  expect(defineMachine({ ...sum, may: 'editor', previous }).hasPeople?.(2)).toBe(true);
});

test('P42 code without `may` halts instead of skipping signed commands', () => {
  expect(replay(defineMachine(sum), begin(1), signed(command(1)))).toMatch(/^UPGRADE_REQUIRED.*defines `may`/);
  expect(replay(defineMachine(sum), begin(4), signed(command(1, 4)))).toMatch(/^UPGRADE_REQUIRED.*runs version 4/);
});

test('C17 halts at an old command that the new schema refuses, and rejects a new one', () => {
  const strict = defineMachine({ ...sum, command: z.number().max(5) });
  expect(replay(strict, command(1), command(10))).toMatch(needsVersion(1));
  expect(replay(strict, command(1), upgrade(3), command(10, 3))).toBe(1);
});

test('C17 halts at an old command that lacks the author which the reducer needs', () => {
  const named = defineMachine({
    ...sum,
    may: 'editor',
    apply: (state, add: number, { author }) => ({ state: state + add, result: author.id }),
  });
  expect(replay(named, command(1))).toMatch(needsVersion(1));
});

test('C17 a reducer still rejects old commands, and bytes that are no command', () => {
  const apply = (state: number, add: number) => (add < 0 ? expect.fail('negative') : sum.apply(state, add));
  const garbage = { payload: encodePayload({ kind: 'command', version: 1, body: Uint8Array.of(0xc1) }) };
  expect(replay(defineMachine({ ...sum, may: 'editor', apply }), command(-1), garbage, command(2))).toBe(2);
});

test('C17 halts if `migrateCommand` shows that the reducer misreads old commands', () => {
  const cents = { ...sum, migrateCommand: (euros: unknown) => 100 * Number(euros) };
  expect(replay(defineMachine(cents), command(1))).toMatch(needsVersion(1));
  const byVersion = defineMachine({
    ...cents,
    apply: (state, add: number, { version }) => sum.apply(state, version < 3 ? 100 * add : add),
  });
  expect(replay(byVersion, command(1))).toBe(100);
  const byShape = defineMachine({
    ...sum,
    migrateCommand: (text) => Number(text),
    apply: (state, add: number) => sum.apply(state, Number(`${add}`)),
  });
  expect(replay(byShape, command('1'))).toBe(1);
});
