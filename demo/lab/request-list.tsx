/** The clients' requests below the logs, and what the latest partition has done to the logs. */
import type { NodeId } from 'flotilla';
import { type ReactElement, useMemo, useState } from 'react';
import { Button } from 'react-aria-components';
import { adviceAt } from '../view/partition-advice.ts';
import { progressAt } from '../view/request-progress.ts';
import type { Timeline } from '../view/timeline.ts';
import type { Player } from './player.ts';
import { useFrame } from './use-frame.ts';

interface RequestListProps {
  readonly player: Player;
  readonly timeline: Timeline;
  /** A lesson or a task is open. It needs the room of the ended requests, and gives its own advice. */
  readonly isTaught: boolean;
  /** Shows an earlier moment, with a member selected. */
  readonly onShow: (time: number, member: NodeId) => void;
}

export function RequestList({ player, timeline, isTaught, onShow }: RequestListProps): ReactElement | null {
  const recording = useFrame(player, () => player.recording);
  // The texts change only with a record, and most frames have none.
  const count = useFrame(player, ({ time }) => player.recording.countUntil(time));
  const { requests, advice } = useMemo(() => {
    const time = recording.records[count - 1]?.at ?? 0;
    return {
      requests: progressAt(recording, timeline, time).filter(({ status }) => !isTaught || status === 'waiting'),
      advice: isTaught ? null : adviceAt(recording, timeline, time),
    };
  }, [recording, timeline, count, isTaught]);
  const [dismissed, setDismissed] = useState<number | null>(null);
  const isAdvised = advice !== null && advice.since !== dismissed;
  const moment = advice?.moment ?? null;
  if (requests.length === 0 && !isAdvised) return null;
  return (
    <section className="requests" aria-label="Requests" tabIndex={0}>
      {requests.length > 0 && (
        <>
          <h2>Requests</h2>
          <ul>
            {requests.map(({ id, title, status, response, text }) => (
              <li key={id} className={status}>
                <strong>{`${title}: ${response}`}</strong> <span>{text}</span>
              </li>
            ))}
          </ul>
        </>
      )}
      {isAdvised && (
        <p className="advice">
          <span role="status">{advice.text}</span>{' '}
          {moment !== null && <Button onPress={() => onShow(moment.at, moment.member)}>{moment.label}</Button>}{' '}
          <Button onPress={() => setDismissed(advice.since)}>Dismiss</Button>
        </p>
      )}
    </section>
  );
}
