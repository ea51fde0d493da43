/** Which server address a host uses. `test/node/server-moved.long.test.ts` moves a real server. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { decodeInvite, signalingOf } from '../../src/identity/invite.ts';
import { list, type List, signalingUrl, Tabs } from './tabs.ts';

const [key, otherKey] = ['K', 'L'].map((letter) => letter.repeat(43));
const [old, moved] = [`ws://old.example#${key}`, `ws://new.example#${key}`];
const addressOf = ({ readOnlyInvite }: List): string | null => decodeInvite(readOnlyInvite).signaling;

/** Returns a reader's invite at `signaling`. A reader never registers the group, so it sends no HTTP request. */
async function inviteAt(tabs: Tabs, signaling: string) {
  const group = await tabs.opened(tabs.open(5).create(list, signalingUrl));
  return { ...decodeInvite(group.readOnlyInvite), signaling };
}

test.each([
  { name: 'the same key', from: signalingOf(old), server: moved, isUsed: true, warnings: 0 },
  { name: 'a first key at the same address', from: 'ws://old.example', server: old, isUsed: true, warnings: 0 },
  { name: 'a first key at another address', from: 'ws://old.example', server: moved, isUsed: false, warnings: 1 },
  {
    name: 'another key at the same address',
    from: signalingOf(old),
    server: `ws://old.example#${otherKey}`,
    isUsed: true,
    warnings: 1,
  },
  {
    name: 'another key at another address',
    from: signalingOf(old),
    server: `ws://new.example#${otherKey}`,
    isUsed: false,
    warnings: 1,
  },
])(
  '`server` with $name: used $isUsed, and an old invite does not undo that',
  async ({ from, server, isUsed, warnings }) => {
    const warn = vi.spyOn(console, 'warn').mockReturnValue();
    onTestFinished(() => warn.mockRestore());
    const tabs = new Tabs();
    const [host, invite] = [tabs.open(0), await inviteAt(tabs, from)];
    for (const options of [{ server }, {}]) {
      const group = await tabs.outcome(host.join(list, invite, options));
      expect(addressOf(group)).toBe(isUsed ? signalingOf(server) : from);
      group.close();
    }
    expect(warn).toHaveBeenCalledTimes(warnings);
  },
);
