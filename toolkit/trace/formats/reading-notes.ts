/** Collects what was guessed, dropped or not seen in a trace. A note appears once, however many lines it concerns. */
import { placeText, shortened, type SourceLocation } from './traced-event.ts';

export class ReadingNotes {
  readonly #notes: Map<string, { readonly first: SourceLocation | undefined; more: number }> = new Map();

  /** @param text a sentence without its full stop */
  add(text: string, place?: SourceLocation): void {
    const known = this.#notes.get(text);
    if (known === undefined) this.#notes.set(text, { first: place, more: 0 });
    else known.more++;
  }

  sentences(): string[] {
    return [...this.#notes].map(([text, { first, more }]) => {
      if (first === undefined) return `${text}.`;
      return `${text}: ${placeText(first)}${more === 0 ? '' : ` and ${more} more`}.`;
    });
  }
}

const listedNames = 9;

/** Lists the first few of `names`, for a note or a message. */
export function listOf(names: Iterable<string>): string {
  const all = [...names];
  const listed = all.slice(0, listedNames).map((name) => shortened(name, 60));
  return listed.join(', ') + (all.length > listedNames ? ` and ${all.length - listedNames} more` : '');
}
