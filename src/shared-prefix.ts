/**
 * Returns how many leading items two lists share. A long list of pending commands mostly grows at its end, and
 * comparing an item costs far less than processing it again.
 */
export function sharedPrefix(one: readonly unknown[], other: readonly unknown[]): number {
  if (one === other) return one.length;
  const end = Math.min(one.length, other.length);
  let length = 0;
  while (length < end && one[length] === other[length]) length++;
  return length;
}

/** Returns a function that takes each version of an immutable list, and returns its items from the first change on. */
export function changedTail<Item>(): (list: readonly Item[]) => readonly Item[] {
  let last: readonly Item[] = [];
  return (list) => {
    const tail = list.slice(sharedPrefix(last, list));
    last = list;
    return tail;
  };
}
