/** A known bug, as edits of the source that are applied while the simulation is bundled. */
import type { FocusName } from '../focus.ts';
import type { Invariant } from '../report.ts';

export interface Edit {
  /** From the root of the repository. */
  readonly file: string;
  /** Code that occurs in the file exactly once. Comments and messages change too often to serve as anchors. */
  readonly right: string;
  readonly wrong: string;
}

export interface ServerMutant {
  readonly name: string;
  readonly bug: string;
  readonly breaks: readonly Invariant[];
  /** Of the seeds that are most likely to find it. The other names select plans without focuses. */
  readonly focus: FocusName | 'people' | 'receipts' | 'releases' | 'personal-links' | null;
  readonly edits: readonly Edit[];
}
