/** The program that each live tab of the landing page runs. The landing page also displays this source. */
import { defineMachine, openRoom } from 'flotilla';
import * as ui from './view.ts';

const machine = defineMachine({
  name: 'boats',
  initial: { 2: 'blue', 8: 'orange', 9: 'blue' },
  // Runs in every tab, with commands in the same order.
  apply(boats: ui.Boats, { place, boat }: ui.Move) {
    const { [place]: owner, ...rest } = boats;
    if (owner === boat) return { state: rest, result: 'removed' };
    if (owner !== undefined) throw new Error('This place is taken.');
    return { state: { ...boats, [place]: boat }, result: 'added' };
  },
});

const group = await openRoom({ machine, name: 'boats' });
group.subscribe(ui.draw);
group.runInOneTab(ui.showLeader);
ui.onClick((move) => group.propose(move));
