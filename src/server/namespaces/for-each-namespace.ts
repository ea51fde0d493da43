/** Runs an action for many names, a few at a time. */

/** The number of names that an operation works on concurrently. They share their syncs. */
const maxConcurrent = 8;

/** @param action must handle its own errors */
export async function forEachName(names: Iterable<string>, action: (name: string) => Promise<void>): Promise<void> {
  const remaining = [...names].values();
  const work = async (): Promise<void> => {
    for (const name of remaining) await action(name);
  };
  await Promise.all(Array.from({ length: maxConcurrent }, work));
}
