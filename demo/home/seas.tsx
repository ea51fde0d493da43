/** The scene of the landing page: three members as seas with their logs, and the cables between them. */
import type { NodeId } from 'flotilla';
import type { ReactElement } from 'react';
import type { FlightRecord } from '../../toolkit/trace/records.ts';
import type { Frame, FrameCluster } from '../cluster/frame-cluster.ts';
import { longestTimeoutMs, tickMs } from '../cluster/timing.ts';
import type { BoatMember } from '../live-example/view.ts';
import { standing } from '../view/names.ts';
import { type BoatEntry, boatEntries, BoatLog, Legend } from './boat-log.tsx';
import { type Cable, cables, cablesOf } from './cables.ts';
import type { Challenge } from './challenge.ts';

interface SeasProps {
  readonly cluster: FrameCluster<BoatMember>;
  /** Null until the group exists. */
  readonly challenge: Challenge | null;
}

export function Seas({ cluster, challenge }: SeasProps): ReactElement {
  const frames = cluster.getFrames();
  const logs = frames.map(({ name }) => {
    const member = challenge?.picture.members.get(name as NodeId);
    return challenge && member ? boatEntries(member, challenge.boats) : [];
  });
  return (
    <>
      <div className="seas">
        {frames.map((frame, i) => (
          <Sea key={frame.name} {...{ cluster, challenge, frame }} entries={logs[i] ?? []} />
        ))}
        {cables.map((cable) => (
          <CableButton key={cable} {...{ cable, challenge }} />
        ))}
      </div>
      <Legend logs={logs} />
    </>
  );
}

interface SeaProps extends SeasProps {
  readonly frame: Frame<BoatMember>;
  readonly entries: readonly BoatEntry[];
}

function Sea({ cluster, challenge, frame, entries }: SeaProps): ReactElement {
  const { name, state } = frame;
  const pictured = challenge?.picture.members.get(name as NodeId);
  const member = state === 'open' && pictured?.condition === 'running' ? pictured : null;
  const isDown = state === 'closed' || state === 'failed';
  const isCutOff = cablesOf(name).every((cable) => challenge?.cuts.has(cable) === true);
  const verb = isDown ? 'Reopen' : 'Close';
  const timer = challenge?.prompt?.showsTimers === true && !isCutOff ? member?.timer : null;
  const remainingMs = timer && challenge ? timer.at + timer.ticks * tickMs - challenge.collector.cluster.now : 0;
  return (
    <section
      className={isCutOff ? 'sea cut-off' : 'sea'}
      aria-label={`Sea ${name}`}
      data-name={name}
      data-role={isDown ? 'closed' : member?.role}
    >
      <header>
        <h2>{name}</h2>
        <span className={!isDown && member?.role === 'leader' ? 'role crowned' : 'role'}>
          {isDown ? 'Closed' : member === null ? 'Starting…' : standing(member)}
        </span>
        <span className="term">{member && `term ${member.term}`}</span>
        <button
          aria-label={`${verb} ${name}`}
          disabled={!isDown && challenge?.hasBegun !== true}
          onClick={() => (isDown ? cluster.reopen(name) : cluster.close(name))}
        >
          {verb}
        </button>
        {remainingMs > 0 && <span className="timer" style={{ scale: `${remainingMs / longestTimeoutMs} 1` }} />}
      </header>
      <div className="waves">
        {'src' in frame && (
          // A member that 0.6.0 saved finds its store by the frame's name.
          <iframe key={frame.src} name={`member ${name}`} data-name={name} title={`Member ${name}`} src={frame.src} />
        )}
        {state === 'closed' && <p>Its log and vote stay in IndexedDB.</p>}
      </div>
      <BoatLog {...{ name, entries }} />
    </section>
  );
}

/** Heartbeats are left out: they would keep the leader's cables blinking. */
const isNewsOn = (cable: Cable, { msg }: FlightRecord): boolean =>
  /Append|Vote/.test(msg.kind) && cable.includes(msg.from) && cable.includes(msg.to);

function CableButton({ cable, challenge }: { readonly cable: Cable } & Pick<SeasProps, 'challenge'>): ReactElement {
  const { recording, now = 0 } = challenge?.collector.cluster ?? {};
  const isCut = challenge?.cuts.has(cable) === true;
  const isBusy = recording?.flights(now).some((flight) => isNewsOn(cable, flight)) === true;
  const label = `${isCut ? 'Repair' : 'Cut'} cable ${cable[0]}–${cable[1]}`;
  return (
    <button
      className="cable"
      data-cable={cable}
      data-state={isCut ? 'cut' : isBusy ? 'busy' : 'idle'}
      aria-label={label}
      title={label}
      disabled={challenge?.hasBegun !== true}
      onClick={() => challenge?.toggle(cable)}
    >
      <svg viewBox="0 0 24 24" aria-hidden="true">
        {isCut ? (
          <path d="M1 12h6l2-3M23 12h-6l-2 3M14 4l-4 16" />
        ) : (
          <>
            <circle cx="7" cy="18" r="3" />
            <circle cx="17" cy="18" r="3" />
            <path d="M8.7 15.5L17 3M15.3 15.5L7 3" />
          </>
        )}
      </svg>
    </button>
  );
}
