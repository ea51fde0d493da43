/** Runs an action for many namespaces, a few at a time. */

/** The number of namespaces that an operation works on concurrently. They share their syncs. */
const maxConcurrent = 8;

/** @param action must handle its own errors */
export async function forEachNamespace(
  namespaces: Iterable<string>,
  action: (name: string) => Promise<void>,
): Promise<void> {
  const remaining = [...namespaces].values();
  const work = async (): Promise<void> => {
    for (const name of remaining) await action(name);
  };
  await Promise.all(Array.from({ length: maxConcurrent }, work));
}
