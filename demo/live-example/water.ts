/** The places of one sea as buttons. They are one tab stop, within which the arrow keys move. */
import { type Boats, boatSvg, placeCount } from './boat.ts';

const labels = { free: 'free', pending: 'not known to be committed', committed: 'boat' } as const;

export class Water {
  readonly #element: HTMLElement;
  readonly #buttons: readonly HTMLButtonElement[];

  constructor(element: HTMLElement, onClick: (place: number) => void) {
    this.#element = element;
    this.#buttons = Array.from({ length: placeCount }, (_, i) => {
      const button = document.createElement('button');
      button.disabled = true;
      button.tabIndex = i === 0 ? 0 : -1;
      button.ariaLabel = `Place ${i + 1}`;
      button.dataset.state = 'free';
      button.innerHTML = boatSvg(i + 1);
      button.addEventListener('click', () => onClick(i + 1));
      button.addEventListener('keydown', (event) => this.#moveFocus(i, event));
      button.addEventListener('focus', () => {
        for (const each of this.#buttons) each.tabIndex = each === button ? 0 : -1;
      });
      return button;
    });
    element.append(...this.#buttons);
  }

  #moveFocus(from: number, event: KeyboardEvent): void {
    const columns = getComputedStyle(this.#element).gridTemplateColumns.split(' ').length;
    const step = { ArrowLeft: -1, ArrowRight: 1, ArrowUp: -columns, ArrowDown: columns }[event.key];
    if (step === undefined) return;
    event.preventDefault();
    this.#buttons[from + step]?.focus();
  }

  /** The places that have neither a boat nor a pending command. */
  get freePlaces(): readonly number[] {
    return this.#buttons.flatMap(({ dataset }, i) => (dataset.state === 'free' ? i + 1 : []));
  }

  draw(boats: Boats, pending: ReadonlySet<number>): void {
    for (const [i, button] of this.#buttons.entries()) {
      const place = i + 1;
      const state = place in boats ? 'committed' : pending.has(place) ? 'pending' : 'free';
      button.disabled = false;
      button.dataset.state = state;
      button.ariaLabel = `Place ${place}, ${labels[state]}`;
    }
  }
}
