/** The detail panel of a link: for each direction, whether it is cut, its latency and its loss rate. */
import type { NodeId } from 'flotilla';
import { type ReactElement, useEffect, useRef, useState } from 'react';
import { Button } from 'react-aria-components';
import { pathOf } from '../../toolkit/trace/picture.ts';
import { letterOf } from '../view/names.ts';
import type { Player } from './player.ts';
import { useFrame } from './use-frame.ts';

interface LinkPanelProps {
  readonly player: Player;
  readonly between: readonly [NodeId, NodeId];
}

export function LinkPanel({ player, between: [one, other] }: LinkPanelProps): ReactElement {
  return (
    <section className="panel of-link" aria-label="Link">
      <h2>
        Between {letterOf(one)} and {letterOf(other)}
      </h2>
      <Direction player={player} from={one} to={other} />
      <Direction player={player} from={other} to={one} />
    </section>
  );
}

const slowest = 3000;
const mostLost = 90;

function Direction({
  player,
  from,
  to,
}: Omit<LinkPanelProps, 'between'> & { readonly from: NodeId; readonly to: NodeId }): ReactElement {
  const [shortest, longest] = useFrame(player, ({ run }) => run.setup.latencyMs);
  const link = useFrame(player, ({ picture }) => picture.links.get(pathOf(from, to)));
  const { isCut = false, ms: latency = null, loss = 0 } = link ?? {};
  const name = `${letterOf(from)} to ${letterOf(to)}`;
  return (
    <fieldset className="direction">
      <legend>
        {letterOf(from)} → {letterOf(to)}
      </legend>
      <Button onPress={() => void player.act({ kind: isCut ? 'heal' : 'cut', from, to })}>
        {isCut ? `Heal ${name}` : `Cut ${name}`}
      </Button>
      <Amount
        label={(ms) => `Latency ${ms} ms`}
        range={{ min: 10, max: slowest, step: 10 }}
        value={latency ?? (shortest + longest) / 2}
        onChoose={(ms) => void player.act({ kind: 'slow', from, to, ms })}
      />
      <Amount
        label={(lost) => `Loss ${lost} %`}
        range={{ min: 0, max: mostLost, step: 5 }}
        value={loss}
        onChoose={(lost) => void player.act({ kind: 'lossy', from, to, loss: lost })}
      />
    </fieldset>
  );
}

interface AmountProps {
  readonly label: (value: number) => string;
  readonly range: { readonly min: number; readonly max: number; readonly step: number };
  readonly value: number;
  /** Called when the user releases the slider, so that the run gets one action instead of one per position. */
  readonly onChoose: (value: number) => void;
}

function Amount({ label, range, value, onChoose }: AmountProps): ReactElement {
  const [held, setHeld] = useState<number | null>(null);
  const input = useRef<HTMLInputElement>(null);
  // React's `onChange` is the `input` event, which fires for every position.
  useEffect(() => {
    const { current } = input;
    const choose = (): void => {
      setHeld(null);
      if (current !== null) onChoose(current.valueAsNumber);
    };
    current?.addEventListener('change', choose);
    return () => current?.removeEventListener('change', choose);
  }, [onChoose]);
  return (
    <label>
      {label(held ?? value)}{' '}
      <input
        ref={input}
        type="range"
        {...range}
        value={held ?? value}
        onChange={({ target }) => {
          setHeld(target.valueAsNumber);
        }}
      />
    </label>
  );
}
