/** The program that each member on the landing page runs. The landing page also displays this source. */
import { defineMachine, openFromUrl } from 'flotilla';
import * as ui from './view.ts';

// Every member applies the commands in the same order.
const machine = defineMachine({
  name: 'boats',
  initial: { 2: 'blue', 9: 'orange' },
  apply(boats: ui.Boats, { place, boat }: ui.Move) {
    const { [place]: owner, ...rest } = boats;
    if (owner && owner !== boat) {
      throw new Error('This place is taken.');
    }
    const state = owner ? rest : { ...rest, [place]: boat };
    return { state, result: owner ? 'removed' : 'added' };
  },
});

const group = await openFromUrl({ machine, ...ui.options });
group.subscribe(ui.draw);
ui.onClick((move) => group.propose(move));
ui.visualize(group);
