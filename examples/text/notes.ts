import { defineMachine, type MachineDefinition } from 'flotilla';
import { mergeUpdates } from 'yjs';

interface Edit {
  readonly update: Uint8Array;
  /** Whether this update is the initial template of a new document. */
  readonly isBeginning?: boolean;
}

/** A Yjs document as one merged update, or null before the first edit. */
export const notes: MachineDefinition<Uint8Array | null, Edit, boolean> = defineMachine({
  name: 'notes',
  initial: null,
  apply(whole: Uint8Array | null, { update, isBeginning = false }: Edit) {
    // If several tabs propose the template, only the first one is applied.
    if (isBeginning && whole !== null) return { state: whole, result: false };
    return { state: whole === null ? update : mergeUpdates([whole, update]), result: true };
  },
});
