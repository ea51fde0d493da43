/** Counts the times that a test stopped or replaced a member's page, so that `runChaos` can excuse an action. */
export class Interruptions {
  /** The number of interruptions that have begun. */
  count = 0;
  #active = 0;

  get isActive(): boolean {
    return this.#active > 0;
  }

  /** Begins an interruption, and returns the function that ends it. */
  begin(): () => void {
    this.count++;
    this.#active++;
    return () => {
      this.#active--;
    };
  }

  /** Counts the time that `work` takes as an interruption. */
  async during(work: () => Promise<void>): Promise<void> {
    const end = this.begin();
    await work().finally(end);
  }
}
