/** What a member and the landing page both know about boats: their commands, and their shape. */

/** The id of the boat at each place that is taken. */
export type Boats = Readonly<Record<number, string>>;

export interface Move {
  readonly place: number;
  readonly boat: string;
}

export const placeCount = 18;

/** Each boat has its own id. A click therefore never removes one, which takes a second command with the same id. */
export const newMove = (place: number): Move => ({ place, boat: crypto.randomUUID().slice(0, 8) });

/** Returns the text of a command in a trace. */
export const printMove = ({ place, boat }: Move): string => `boat ${place} (${boat})`;

/** Returns null for the text of an entry that `newMove` did not make. */
export function parseMove(text = ''): Move | null {
  const [, place, boat] = /^boat (\d+) \(([\da-f]{8})\)$/.exec(text) ?? [];
  return boat === undefined ? null : { place: Number(place), boat };
}

/** Returns the SVG markup of a boat, with its place as the sail number. `boat.css` styles it. */
export const boatSvg = (place: number | null): string => `<svg class="boat" viewBox="0 0 48 48" aria-hidden="true">
  <path class="sail" d="M18 2c14 6 23 18 24 32H18zM14.5 11v23H4z"/>
  <path class="hull" d="M3 37.5h42c-2 5-5 8-9 8H11c-4 0-6-3-8-8z"/>
  <text x="28.5" y="31">${place ?? ''}</text>
  <path class="strike" d="M36 2l10 10M46 2L36 12"/>
</svg>`;
