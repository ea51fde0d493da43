/** Turns the sections of a stored state back into a state, for `read` and `readRaw` of `group.history`. */
import type { AnyMachine } from '../../host/feature.ts';
import { upgradeRequired } from '../../machine/apply/group-version.ts';
import type { MachineInstance } from '../../machine/machine.ts';
import { taggedRelease } from '../../machine/releases/fingerprint.ts';
import type { Seal } from '../../machine/environment/seal.ts';
import { StateReader } from '../../machine/snapshot/state-chunks.ts';
import type { HistoryRecord } from '../../storage/history-store.ts';
import { runRules } from '../../machine/environment/run-rules.ts';

export interface StoredSections extends Pick<HistoryRecord, 'version' | 'form'> {
  /** The group's present seal, under which an earlier state is migrated. */
  readonly seal: Seal | null;
  readonly sections: AsyncIterable<Uint8Array>;
}

async function restore(
  machine: AnyMachine,
  { version, form, sections, seal }: StoredSections,
): Promise<MachineInstance<unknown, unknown>> {
  const required = Math.max(version, form);
  if (required > machine.version) throw upgradeRequired(required, machine.version);
  const restorer = machine.restorer(version, form);
  for await (const section of sections) restorer.add(section);
  return runRules({ seal }, () => restorer.end());
}

export async function readMigrated(machine: AnyMachine, stored: StoredSections): Promise<unknown> {
  const instance = await restore(machine, stored);
  return runRules({ seal: stored.seal }, () => {
    if (instance.stateError) throw instance.stateError;
    return instance.state;
  });
}

export async function readRaw(machine: AnyMachine, stored: StoredSections): Promise<unknown> {
  // Development mode stores commands, whose replay yields the state.
  const replayed = machine.onEdit === undefined ? undefined : (await restore(machine, stored)).inner;
  const reader = new StateReader();
  for await (const section of replayed?.snapshot() ?? stored.sections) {
    if (taggedRelease(section) === null) reader.add(section);
  }
  return reader.end();
}
