/** The measured page of `npm run bench -- application opening`. */
import { createGroup, type GroupId, openGroup } from '../../../src/index.ts';
import { additionsOf, machine } from '../rules.ts';
import type { OpeningBench } from './page.ts';

const options = { machine, history: true, iceServers: [], requestPersistence: false };

const bench: OpeningBench = {
  async store(cards) {
    const group = await createGroup(options);
    await Promise.all(additionsOf(cards).map((command) => group.propose(command, { timeoutMs: Infinity })));
    await group.closeWhenSettled();
    return group.id;
  },
  open: async (id) => (await openGroup({ ...options, id: id as GroupId })).state.cards.length,
};

Object.assign(globalThis, { bench });
