/**
 * The replicated state of a machine in development mode: all of its inputs, in order. The journal is independent of
 * the application's code, so members with different code write the same snapshots, and compaction discards no command.
 */
import type { NodeId } from '../../core/types.ts';
import { FieldReader } from '../../encoding/field-reader.ts';
import { decode, encode } from '../../encoding/msgpack.ts';
import type { PersonId } from '../../ids.ts';
import { dueContext } from '../../machine/apply/schedule.ts';
import type { ApplyContext } from '../../machine/machine.ts';
import { decodeSeal, encodeSeal, type Seal } from '../../machine/environment/seal.ts';

/** One input of a machine. A journal starts with `create`. */
export type Step =
  | { readonly kind: 'create' | 'upgrade'; readonly version: number }
  | { readonly kind: 'seal'; readonly seal: Seal }
  /** A due entry has `context.isDue` and an empty body, because its command depends on the code. */
  | { readonly kind: 'command'; readonly body: Uint8Array; readonly context: Omit<ApplyContext, 'random'> };

/** An immutable list that is linked from its newest step, so that forks and snapshots share it. */
export interface Journal {
  readonly step: Step;
  readonly before: Journal | null;
  readonly length: number;
  /** The seal of the last such step. */
  readonly seal: Seal | null;
}

export function append(before: Journal | null, step: Step): Journal {
  return {
    step,
    before,
    length: (before?.length ?? 0) + 1,
    seal: step.kind === 'seal' ? step.seal : (before?.seal ?? null),
  };
}

/** Returns the steps, oldest first. */
export function stepsOf(journal: Journal): Step[] {
  const steps: Step[] = [];
  for (let at: Journal | null = journal; at !== null; at = at.before) steps.push(at.step);
  return steps.reverse();
}

/** Serializes a journal into snapshot sections, one for each step. */
export function* sectionsOf(journal: Journal): Generator<Uint8Array> {
  for (const step of stepsOf(journal)) {
    if (step.kind === 'command') {
      const { version, index, term, time, wallTime, proposer, author, isDue } = step.context;
      const by = author === undefined ? [] : [author.id, author.role];
      yield encode([isDue ? 'due' : step.kind, version, step.body, index, term, time, wallTime, proposer, ...by]);
    } else if (step.kind === 'seal') {
      const { strictSince = null } = step.seal;
      yield encode([step.kind, encodeSeal(step.seal), ...(strictSince === null ? [] : [strictSince])]);
    } else {
      yield encode([step.kind, step.version]);
    }
  }
}

const isKind = (text: string): text is Step['kind'] | 'due' =>
  ['create', 'upgrade', 'seal', 'command', 'due'].includes(text);
const isText = (text: string): text is string => text !== '';

/**
 * Reads a section that `sectionsOf` wrote.
 * @throws RangeError if it is malformed
 */
export function readStep(section: Uint8Array): Step {
  const fields = new FieldReader(decode(section, 1));
  const kind = fields.text(isKind);
  if (kind === 'seal')
    return { kind, seal: decodeSeal(fields.bytes(), fields.remaining > 0 ? fields.integer() : null) };
  const version = fields.integer(1);
  if (kind === 'create' || kind === 'upgrade') return { kind, version };
  const body = new Uint8Array(fields.bytes());
  const index = fields.integer();
  const term = fields.integer();
  const time = fields.integer();
  const wallTime = fields.integer();
  const proposer = fields.text(isText) as NodeId;
  if (kind === 'due') {
    const context = dueContext({ index, term }, { time, wallTime, version }, fields.remaining > 0);
    return { kind: 'command', body, context };
  }
  const author = fields.remaining > 0 ? { id: fields.text(isText) as PersonId, role: fields.text(isText) } : undefined;
  return { kind, body, context: { version, index, term, time, wallTime, proposer, author } };
}
