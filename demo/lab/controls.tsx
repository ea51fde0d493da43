/** Playback controls: play, pause, step forward and back, speed, and seeking. */
import { type ReactElement, useContext } from 'react';
import {
  Button,
  Label,
  Menu,
  MenuItem,
  MenuTrigger,
  Popover,
  Slider,
  SliderThumb,
  SliderTrack,
} from 'react-aria-components';
import { NotationContext } from '../view/notation.ts';
import { ControlsContext } from '../view/offered-controls.ts';
import { type Player, speeds } from './player.ts';
import { useFrame } from './use-frame.ts';

/** While it plays, the slider moves in steps of so much, in milliseconds. */
const playedStepMs = 100;
const stepMs = 10;

interface TimeControlsProps {
  readonly player: Player;
  readonly isPresenting: boolean;
  readonly present: () => void;
}

export function TimeControls({ player, isPresenting, present }: TimeControlsProps): ReactElement {
  const isPlaying = useFrame(player, (frame) => frame.isPlaying);
  const speed = useFrame(player, (frame) => frame.speed);
  const controls = useContext(ControlsContext);
  const hasPause = controls.has('pause');
  const hasTimeline = controls.has('timeline');
  return (
    <div className="time-controls" role="group" aria-label="Time">
      {hasTimeline && (
        <Button
          aria-label="Step back"
          className="icon"
          onPress={() => {
            player.stepBack();
          }}
        >
          <svg viewBox="0 0 24 24" aria-hidden="true">
            <path d="M6 5v14M19 5L9 12l10 7z" />
          </svg>
        </Button>
      )}
      {hasPause && (
        <Button
          aria-label={isPlaying ? 'Pause' : 'Play'}
          className="icon primary"
          onPress={() => {
            if (isPlaying) player.pause();
            else player.play();
          }}
        >
          <svg viewBox="0 0 24 24" aria-hidden="true">
            <path d={isPlaying ? 'M7 5h4v14H7zM14 5h4v14h-4z' : 'M7 4l13 8-13 8z'} />
          </svg>
        </Button>
      )}
      {hasTimeline && (
        <>
          <Button aria-label="Step forward" className="icon" onPress={() => void player.stepForward()}>
            <svg viewBox="0 0 24 24" aria-hidden="true">
              <path d="M18 5v14M5 5l10 7-10 7z" />
            </svg>
          </Button>
          <label className="speed">
            <span className="for-readers">Speed</span>
            <select
              value={speed}
              onChange={(event) => {
                player.setSpeed(Number(event.target.value));
              }}
            >
              {speeds.map((one) => (
                <option key={one} value={one}>{`${one}×`}</option>
              ))}
            </select>
          </label>
          <Scrubber player={player} />
        </>
      )}
      <Verdict player={player} />
      {hasPause && <Clock player={player} />}
      {hasTimeline && <Steps player={player} />}
      {(controls.has('rest') || isPresenting) && (
        <Button aria-label={isPresenting ? 'Exit presentation' : 'Present'} className="icon present" onPress={present}>
          <svg viewBox="0 0 24 24" aria-hidden="true" className="lines">
            <path
              d={isPresenting ? 'M9 4v5H4M15 4v5h5M9 20v-5H4M15 20v-5h5' : 'M4 9V4h5M20 9V4h-5M4 15v5h5M20 15v5h-5'}
            />
          </svg>
        </Button>
      )}
    </div>
  );
}

/** Back to what was before an action, and to runs that were left for another. */
function Steps({ player }: { readonly player: Player }): ReactElement {
  const history = useFrame(player, (frame) => frame.history);
  const { branches } = player;
  return (
    <>
      <Button
        aria-label="Undo"
        className="icon"
        isDisabled={history.past.length === 0}
        onPress={() => void player.undo()}
      >
        <svg viewBox="0 0 24 24" aria-hidden="true" className="lines">
          <path d="M8 5L4 9l4 4M4 9h10a5 5 0 0 1 0 10H8" />
        </svg>
      </Button>
      <Button
        aria-label="Redo"
        className="icon"
        isDisabled={history.future.length === 0}
        onPress={() => void player.redo()}
      >
        <svg viewBox="0 0 24 24" aria-hidden="true" className="lines">
          <path d="M16 5l4 4-4 4M20 9H10a5 5 0 0 0 0 10h6" />
        </svg>
      </Button>
      {branches.length > 0 && (
        <MenuTrigger>
          <Button aria-label="Other runs" className="icon">
            <svg viewBox="0 0 24 24" aria-hidden="true" className="lines">
              <path d="M7 4v16M7 14c0-5 10-3 10-9" />
            </svg>
          </Button>
          <Popover className="popover">
            <Menu className="menu branches" aria-label="Return to an earlier run">
              {branches.map(({ played, at, text }, i) => (
                <MenuItem
                  key={i}
                  className="menu-item"
                  textValue={text}
                  onAction={() => void player.goTo({ ...played, time: at })}
                >
                  <time>{(at / 1000).toFixed(1)}</time> {text}
                </MenuItem>
              ))}
            </Menu>
          </Popover>
        </MenuTrigger>
      )}
    </>
  );
}

function Scrubber({ player }: { readonly player: Player }): ReactElement {
  const step = useFrame(player, ({ isPlaying }) => (isPlaying ? playedStepMs : stepMs));
  const end = useFrame(player, () => Math.max(step, Math.ceil(player.recording.end / step) * step));
  const time = useFrame(player, (frame) => Math.min(end, Math.round(frame.time / step) * step));
  return (
    <Slider
      className="scrubber"
      minValue={0}
      maxValue={end}
      step={stepMs}
      value={time}
      onChange={(value) => {
        player.pause();
        player.seek(value);
      }}
    >
      <Label className="for-readers">Timeline</Label>
      <SliderTrack className="track">
        <div className="passed" style={{ width: `${(100 * time) / end}%` }} />
        <SliderThumb className="thumb" />
      </SliderTrack>
    </Slider>
  );
}

function Clock({ player }: { readonly player: Player }): ReactElement {
  // Between two steps there may be a single millisecond.
  const time = useFrame(player, ({ isPlaying, time: now }) =>
    isPlaying ? (now / 1000).toFixed(2) : (Math.floor(now) / 1000).toFixed(3),
  );
  return <output className="clock">{time} s</output>;
}

/** Shows whether the clients' history is linearizable. */
function Verdict({ player }: { readonly player: Player }): ReactElement | null {
  const hasAnswers = useFrame(player, () => player.recording.operations.length > 0);
  const isLinearizable = useFrame(player, (frame) => frame.isLinearizable);
  // What harm was done says more.
  const isHarmed = useFrame(player, ({ harm, time }) => harm !== null && harm.at <= time);
  const isIntroduced = useContext(NotationContext).has('linearizability');
  if (!isIntroduced || !hasAnswers || isHarmed) return null;
  return isLinearizable ? (
    <span
      className="verdict good"
      role="status"
      title="The client history is consistent with a single copy of the data"
    >
      ✓ Linearizable
    </span>
  ) : (
    <span
      className="verdict bad"
      role="status"
      title="No single copy of the data could have produced this client history"
    >
      ✗ Not linearizable
    </span>
  );
}
