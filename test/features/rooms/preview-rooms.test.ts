/** A preview and the live site on one signaling server, in virtual time. */
import { expect, test } from 'vitest';
import { enterRoom } from '../../../src/features/rooms/enter-room.ts';
import { defineMachine } from '../../../src/index.ts';
import { previewSuffix } from '../../../src/machine/define/preview-name.ts';
import { signalingUrl, Tabs } from '../../host/tabs.ts';

test("a preview that arrives first does not occupy the live site's room", async () => {
  const tabs = new Tabs();
  async function enter(tab: number, name: string): Promise<string> {
    const machine = defineMachine({ name, initial: 0, apply: (state) => ({ state, result: null }) });
    const host = tabs.open(tab);
    const group = enterRoom({ machine, signaling: signalingUrl, name: 'lobby', create: true }, (action) =>
      action(host),
    );
    return (await tabs.outcome(group)).id;
  }
  const preview = `quiz${previewSuffix('0123456789')}`;
  const id = await enter(0, preview);
  expect(await enter(1, 'quiz')).not.toBe(id);
  expect(await enter(2, preview)).toBe(id);
});
