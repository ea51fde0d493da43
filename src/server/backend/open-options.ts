/** The options of `FlotillaServer.open`, and their validation. */
import { callOptions, flag, type Validator, type Validators } from '../../arguments.ts';
import { type CallOptions, callValidators } from '../../group/calls.ts';
import { type OpeningOptions, openingOptionsExcept, type OptionSubset } from '../../host/opening-options.ts';
import { type GroupId, validateGroupId } from '../../ids.ts';
import { type MachineDefinition, validateMachine } from '../../machine/machine.ts';
import { validateName } from '../namespaces/namespaces.ts';

/** The backend's replica is in memory, does not vote, and is invisible to pages. The server has its own `logger`. */
const notForBackends = [
  'settings',
  'presence',
  'outbox',
  'autopilot',
  'guest',
  'earlyCommit',
  'logger',
  'timing',
  'maxAppendBytes',
  'snapshots',
  'compression',
  'history',
] as const;
type NotForBackends = (typeof notForBackends)[number];

export const backendOpeningOptions: OptionSubset<NotForBackends> = openingOptionsExcept(notForBackends);

/** Options of `FlotillaServer.open`. `timeoutMs` (default: 10,000) and `signal` apply to the call, not to the group. */
export interface BackendOpenOptions<State, Command, Result>
  extends CallOptions, Omit<OpeningOptions<unknown>, NotForBackends> {
  /** The namespace of the document or tenant: up to 128 letters, digits, `-` and `_`. */
  readonly name: string;
  /**
   * The group's state machine, as the pages have it. One with another name than the group's fails with WRONG_MACHINE.
   */
  readonly machine: MachineDefinition<State, Command, Result>;
  /** The group to open, if pages have registered several under the namespace. With `id`, no group is created. */
  readonly id?: GroupId | undefined;
  /**
   * Whether to create the group if the namespace has none. With false, the call fails with NO_SUCH_GROUP. Default:
   * true.
   */
  readonly create?: boolean | undefined;
}

export type AnyOpenOptions = BackendOpenOptions<unknown, never, unknown>;

const validators: Validators<AnyOpenOptions> = {
  ...callValidators,
  name: validateName,
  machine: validateMachine,
  id: validateGroupId,
  create: flag,
  ...backendOpeningOptions.validators,
};

export const validateBackendOpenOptions: Validator = callOptions<AnyOpenOptions>(validators, 'name', 'machine');
