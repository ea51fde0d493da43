/** The main view: the cluster as a ring, with information about the whole run in its corners. */
import type { NodeId } from 'flotilla';
import { type ReactElement, useCallback, useContext } from 'react';
import { Button } from 'react-aria-components';
import { LessonLink } from '../lessons/lesson-link.tsx';
import { ruleOfInvariant } from '../lessons/taught-rules.ts';
import { requestsAt } from '../view/client-requests.ts';
import { withLetters } from '../view/names.ts';
import { NotationContext } from '../view/notation.ts';
import { ControlsContext } from '../view/offered-controls.ts';
import { Ring, type Selection } from '../view/ring.tsx';
import { brokenRules } from './broken-rules.ts';
import type { Player } from './player.ts';
import { BrokenRule } from './trace-file.tsx';
import { useFrame } from './use-frame.ts';

const tickMs = 100;

interface StageProps {
  readonly player: Player;
  readonly selection: Selection;
  readonly onSelect: (selection: Selection) => void;
  /** Why an address or a file could not be opened. */
  readonly problem: string | null;
}

export function Stage({ player, selection, onSelect, problem }: StageProps): ReactElement {
  const frame = useFrame(player, (shown) => shown);
  const hasClients = useContext(NotationContext).has('clients');
  const canReplay = useContext(ControlsContext).has('rules');
  const onLink = useCallback(
    (one: NodeId, other: NodeId) => {
      onSelect({ kind: 'link', between: [one, other] });
    },
    [onSelect],
  );
  const { picture, time, run, violation, harm, refusal } = frame;
  const broken = brokenRules.find(({ mutant }) => mutant === run.setup.broken);
  const lessonLink = <LessonLink place={broken?.taughtIn ?? ruleOfInvariant(violation?.invariant)} />;
  return (
    <div className="stage">
      <Ring
        picture={picture}
        flights={player.recording.flights(time)}
        requests={hasClients ? requestsAt(player.recording.operations, time) : undefined}
        time={time}
        longestTimeoutMs={2 * run.setup.electionTicks * tickMs}
        tickMs={tickMs}
        selection={selection}
        onSelect={onSelect}
        onLink={onLink}
      />
      {frame.recorded !== null && <p className="broken-rule">{frame.recorded.title}</p>}
      {run.setup.broken !== null && frame.recorded === null && (
        <p className="broken-rule">
          Broken rule: {broken?.description ?? run.setup.broken}{' '}
          {canReplay && (
            <Button
              onPress={() => {
                void player.open({ ...run, setup: { ...run.setup, broken: null } }, time).then(() => {
                  player.seek(0);
                  player.play();
                });
              }}
            >
              Replay with the rule intact
            </Button>
          )}
        </p>
      )}
      {harm !== null && harm.at <= time + 1 ? (
        <p role="alert" className="violation">
          <strong>Safety violated.</strong> {withLetters(harm.message)} {broken?.because} {lessonLink}
        </p>
      ) : (
        violation !== null &&
        violation.at <= time + 1 && (
          <p role="alert" className="violation">
            <strong>Rule violated.</strong> {withLetters(violation.message)}. {broken?.because} {lessonLink}
          </p>
        )
      )}
      <BrokenRule player={player} />
      {frame.awaited !== null && (
        <p role="status" className="awaited">
          {frame.awaited}
        </p>
      )}
      {(refusal ?? problem) !== null && (
        <p role="status" className="refusal">
          {refusal ?? problem}
        </p>
      )}
    </div>
  );
}
