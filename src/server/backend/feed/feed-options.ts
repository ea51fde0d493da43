/** The options and items of `FlotillaServer.changes`. */
import {
  callOptions,
  flag,
  orNull,
  validateFunction,
  validateSignal,
  type Validator,
  validator,
} from '../../../arguments.ts';
import type { Index } from '../../../core/types.ts';
import { type GroupId, validateGroupId } from '../../../ids.ts';
import type { CommittedCommand } from '../../../machine/log/committed-command.ts';
import { type MachineDefinition, validateMachine } from '../../../machine/machine.ts';
import { validateName } from '../../namespaces/namespaces.ts';
import { isCursor } from './feed-cursor.ts';

/** A step of a feed's cursor. Store `cursor` in the transaction of the effect, if the stored cursor is `previous`. */
export interface CursorStep {
  /** An opaque ASCII string of at most 100 characters. Pass it as `after` to continue behind this item. */
  readonly cursor: string;
  /** The cursor of the item before, or the value of `after` for the first item. */
  readonly previous: string | null;
}

/** A command that the group has applied, with its result, its author and its cursor. */
export type FeedChange<Command, Result> = Extract<CommittedCommand<Command, Result>, { readonly kind: 'applied' }> &
  CursorStep;

/** The state from which a feed continues, because it cannot continue from its cursor. */
export interface Resync<State> extends CursorStep {
  readonly state: State;
  /** The log index that `state` reflects. */
  readonly index: Index;
  /** COMPACTED if the commands after the cursor are gone; RECOVERED if the group's history lacks the cursor. */
  readonly reason: 'COMPACTED' | 'RECOVERED';
}

/** Identifies a change feed. */
export interface FeedOptions {
  /** The namespace that has the group. */
  readonly name: string;
  /** The group's id, if the namespace has several groups. */
  readonly id?: GroupId;
  /** The feed's name: up to 64 letters, digits, `-` and `_`. Each consumer of a group needs its own. */
  readonly feed: string;
}

/** Options of `FlotillaServer.changes`. */
export interface ChangesOptions<State, Command, Result> extends FeedOptions {
  readonly machine: MachineDefinition<State, Command, Result>;
  /** The last cursor that the application has stored; null to start with the group's first command. */
  readonly after: string | null;
  /** Whether to create the group if the namespace has none and `after` is null. Default: true, except in `onOpen`. */
  readonly create?: boolean;
  /** Replaces the application's data with the group's state. Without it, the feed throws COMPACTED or RECOVERED. */
  readonly resync?: (resync: Resync<State>) => unknown;
  /**
   * Whether a cursor of another group, as after the namespace was deleted and created again, calls `resync` with the
   * reason RECOVERED instead of throwing INVALID_ARGUMENT. Default: false.
   */
  readonly resyncIfReplaced?: boolean;
  /** Aborts the iteration, which then throws ABORTED. */
  readonly signal?: AbortSignal | undefined;
}

const feedValidators = {
  name: validateName,
  id: validateGroupId,
  feed: validator(
    'a name of 1 to 64 letters, digits, "-" and "_"',
    (given) => typeof given === 'string' && /^[\w-]{1,64}$/.test(given),
  ),
};

export const validateFeedOptions: Validator = callOptions<FeedOptions>(feedValidators, 'name', 'feed');

export const validateChangesOptions: Validator = callOptions<ChangesOptions<unknown, unknown, unknown>>(
  {
    ...feedValidators,
    machine: validateMachine,
    after: orNull(validator('a cursor of this feed, or null', isCursor)),
    create: flag,
    resync: validateFunction,
    resyncIfReplaced: flag,
    signal: validateSignal,
  },
  'name',
  'feed',
  'machine',
  'after',
);
