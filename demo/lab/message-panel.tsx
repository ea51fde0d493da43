/** The detail panel of a message in flight: its fields, and the faults that can be applied to it. */
import { type ReactElement, useContext } from 'react';
import { Button } from 'react-aria-components';
import type { FlightRecord } from '../../toolkit/trace/records.ts';
import { letterOf, styleOf } from '../view/names.ts';
import { ControlsContext } from '../view/offered-controls.ts';
import { describeRpc } from '../view/rpc-fields.ts';
import type { Player } from './player.ts';

export function MessagePanel({
  player,
  flight: { id, msg },
}: {
  readonly player: Player;
  readonly flight: FlightRecord;
}): ReactElement {
  const { source, fields } = describeRpc(msg);
  const summary = styleOf(msg)?.text ?? msg.kind;
  const hasFaults = useContext(ControlsContext).has('rest');
  return (
    <section className="panel message" aria-label="Message">
      <h2>
        {letterOf(msg.from)} → {letterOf(msg.to)} <small>{msg.kind}</small>
      </h2>
      {summary !== msg.kind && <p className="summary">{summary}</p>}
      <dl className="rpc-fields">
        {fields.map(({ name, meaning, value }) => (
          <div key={name} title={meaning}>
            <dt>{name}</dt>
            <dd className={value === null ? 'missing' : undefined}>{value ?? 'not recorded'}</dd>
          </div>
        ))}
      </dl>
      <p className="quiet">{source}.</p>
      {hasFaults && (
        <div className="button-row">
          <Button onPress={() => void player.act({ kind: 'drop', flight: id })}>Drop</Button>
          <Button onPress={() => void player.act({ kind: 'repeat', flight: id })}>Duplicate</Button>
          <Button onPress={() => void player.act({ kind: 'delay', flight: id, ms: 1000 })}>Delay by 1 s</Button>
        </div>
      )}
    </section>
  );
}
