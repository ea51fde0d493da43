/** Builds the entries of the visualizer's logs for `replay.ts`, each with its command as text. */
import type { Index, Term } from '../../../src/core/types.ts';
import type { EntryRecord } from '../records.ts';
import { compareCommands } from './command-comparison.ts';
import { commandText, comparedParts, contrasted } from './command-excerpts.ts';
import { type CommandStore, noCommand } from './command-store.ts';
import { severityOf } from './command-texts.ts';
import { isolated } from './traced-event.ts';

/** The characters that a cell of the log table has room for. */
const cellLength = 24;
/** The maximum number of other commands of its entry with which a command is compared. */
const maxRivals = 8;

type Entry = Omit<EntryRecord, 'text'> & { text?: string };

export class CommandEntries {
  readonly #commands: CommandStore;
  /** For each term and index: one record for each command, by its id. */
  readonly #entries: Map<string, Map<number, Entry>> = new Map();

  constructor(commands: CommandStore) {
    this.#commands = commands;
  }

  entryOf(index: Index, term: Term, id: number): EntryRecord {
    if (id === noCommand) return { index, term, kind: 'command' };
    const key = `${term} ${index}`;
    const forms = this.#entries.get(key) ?? new Map<number, Entry>();
    this.#entries.set(key, forms);
    const entry = forms.get(id) ?? {
      index,
      term,
      kind: 'command',
      text: isolated(commandText(this.#commands.get(id))),
    };
    forms.set(id, entry);
    return entry;
  }

  /** Where an entry has different commands, changes the texts of its records to what differs. Call it last. */
  showDifferences(): void {
    for (const forms of this.#entries.values()) {
      if (forms.size === 1) continue;
      const rivals = [...forms.keys()].slice(0, maxRivals).map((id) => this.#commands.get(id));
      for (const [id, entry] of forms) {
        const own = this.#commands.get(id);
        const severities = rivals.map((rival) => severityOf(compareCommands(own, rival)));
        const worst = Math.max(...severities);
        const rival = rivals[severities.indexOf(worst)];
        if (rival === undefined || worst === severityOf('same')) continue;
        const [part, rivalPart] = comparedParts(own, rival);
        entry.text = isolated(contrasted(part.value, rivalPart.value, cellLength)[0]);
      }
    }
  }
}
