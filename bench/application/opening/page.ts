/** What both pages of `npm run bench -- application opening` define as the global `bench`. */
export interface OpeningBench {
  /** Stores a board with this many cards, one change for each. Returns its id. */
  store(cards: number): Promise<string>;
  /** Opens a stored board. Returns the number of cards in its first state. */
  open(id: string): Promise<number>;
}
