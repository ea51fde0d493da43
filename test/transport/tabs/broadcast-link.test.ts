/** The time before a `BroadcastLink` holds its Web Lock. The acceptance suite for links covers the rest. */
import { expect, onTestFinished, test } from 'vitest';
import type { LinkEnd } from '../../../src/transport/link.ts';
import { BroadcastLink } from '../../../src/transport/tabs/broadcast-link.ts';
import { instantLocks, pausedLocks } from './instant-locks.ts';

interface End {
  readonly link: BroadcastLink;
  readonly frames: number[][];
  readonly ends: LinkEnd['reason'][];
}

function openEnd(name: string, localEnd: string, remoteEnd: string, locks: LockManager | null): End {
  const frames: number[][] = [];
  const ends: LinkEnd['reason'][] = [];
  const link = new BroadcastLink(
    { name, localEnd, remoteEnd, ...(locks && { locks }) },
    { received: (frame) => frames.push([...frame]), closed: ({ reason }) => ends.push(reason) },
  );
  onTestFinished(() => link.close());
  return { link, frames, ends };
}

/** Opens a link whose end `late` takes its lock from `locks`. The end `other` needs no lock. */
function openPair(locks: LockManager): { readonly late: End; readonly other: End } {
  const name = crypto.randomUUID();
  return { late: openEnd(name, 'late', 'other', locks), other: openEnd(name, 'other', 'late', null) };
}

test('sends nothing before it holds its lock, and then sends the waiting frames unchanged and in order', async () => {
  const { locks, resume } = pausedLocks();
  const { late, other } = openPair(locks);
  const buffer = Uint8Array.of(1);
  late.link.send(buffer, 'control');
  buffer[0] = 2;
  late.link.send(buffer, 'control');
  other.link.send(Uint8Array.of(9), 'control');
  await expect.poll(() => late.frames).toEqual([[9]]);
  expect(other.frames).toEqual([]);

  resume();
  await expect.poll(() => other.frames).toEqual([[1], [2]]);
  await expect.poll(() => other.link.bufferedBytes('control')).toBe(0);
});

test('delivers the waiting frames and the close if it is closed before it holds its lock', async () => {
  const { late, other } = openPair(pausedLocks().locks);
  late.link.send(Uint8Array.of(1), 'control');
  late.link.close();
  await expect.poll(() => other.ends).toEqual(['closed-by-peer']);
  expect(other.frames).toEqual([[1]]);
});

test('closes both ends if the browser refuses the lock', async () => {
  const locks = instantLocks();
  locks.request = () => Promise.reject(new DOMException('the document is not active', 'InvalidStateError'));
  const { late, other } = openPair(locks);
  await expect.poll(() => other.ends).toEqual(['closed-by-peer']);
  expect(late.ends).toEqual(['broken']);
});
