/** The detail panel of a message in flight, with the faults that can be applied to it. */
import type { FlightRecord } from 'flotilla/devtools';
import type { ReactElement } from 'react';
import { Button } from 'react-aria-components';
import { letterOf, lookOf } from '../view/names.ts';
import type { Player } from './player.ts';

export function MessagePanel({
  player,
  flight: { id, msg },
}: {
  readonly player: Player;
  readonly flight: FlightRecord;
}): ReactElement {
  return (
    <section className="panel" aria-label="Message">
      <h2>
        {letterOf(msg.from)} → {letterOf(msg.to)} <small>{msg.kind}</small>
      </h2>
      <p>
        <q>{lookOf(msg)?.text}</q>
      </p>
      <div className="deeds">
        <Button onPress={() => void player.act({ kind: 'drop', flight: id })}>Drop</Button>
        <Button onPress={() => void player.act({ kind: 'repeat', flight: id })}>Duplicate</Button>
        <Button onPress={() => void player.act({ kind: 'delay', flight: id, ms: 1000 })}>Delay by 1 s</Button>
      </div>
    </section>
  );
}
