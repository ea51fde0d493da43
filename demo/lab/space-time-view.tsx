/** The lab's space-time diagram, with its display options. */
import { type ReactElement, useContext, useState } from 'react';
import { Button, ToggleButton } from 'react-aria-components';
import { ControlsContext } from '../view/offered-controls.ts';
import type { Selection } from '../view/ring.tsx';
import { SpaceTime } from '../view/space-time.tsx';
import type { Timeline } from '../view/timeline.ts';
import type { Player } from './player.ts';
import { useFrame } from './use-frame.ts';

interface SpaceTimeViewProps {
  readonly player: Player;
  readonly selection: Selection;
  readonly timeline: Timeline;
  readonly span: number;
  readonly zoom: (factor: number) => void;
  readonly seek: (time: number) => void;
}

export function SpaceTimeView({ player, timeline, selection, span, zoom, seek }: SpaceTimeViewProps): ReactElement {
  const [hidesHeartbeats, setHidesHeartbeats] = useState(false);
  const hasOptions = useContext(ControlsContext).has('timeline');
  const time = useFrame(player, (frame) => frame.time);
  return (
    <>
      <SpaceTime
        recording={player.recording}
        timeline={timeline}
        time={time}
        span={span}
        hidesHeartbeats={hidesHeartbeats}
        selection={selection}
        onSeek={seek}
      />
      {hasOptions && (
        <div className="time-options">
          <Button
            aria-label="Zoom in"
            onPress={() => {
              zoom(0.5);
            }}
          >
            +
          </Button>
          <Button
            aria-label="Zoom out"
            onPress={() => {
              zoom(2);
            }}
          >
            −
          </Button>
          <ToggleButton aria-label="Hide heartbeats" isSelected={hidesHeartbeats} onChange={setHidesHeartbeats}>
            ♥
          </ToggleButton>
        </div>
      )}
    </>
  );
}
