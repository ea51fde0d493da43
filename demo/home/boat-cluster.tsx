/** The landing page's first screen: the score, one prompt, and the seas. */
import { type ReactElement, useCallback, useEffect, useState, useSyncExternalStore } from 'react';
import { createPortal } from 'react-dom';
import { explainOrigin } from '../cluster/cluster-origin.ts';
import { FrameCluster } from '../cluster/frame-cluster.ts';
import type { ProbedLinks } from '../cluster/link-probe.ts';
import { claimSlot } from '../cluster/saved-cluster.ts';
import { useLinkFallback } from '../cluster/use-link-fallback.ts';
import { usePhonesCanJoin } from '../cluster/use-phones.ts';
import { useRedrawing } from '../cluster/use-redrawing.ts';
import type { BoatMember } from '../live-example/view.ts';
import { createTranslatableRoot } from '../shared/translatable-root.ts';
import { firstNote } from './boat-journal.ts';
import { Challenge } from './challenge.ts';
import { Internals } from './internals.tsx';
import { PhoneInvite } from './phone-invite.tsx';
import type { Totals } from './score.ts';
import { Seas } from './seas.tsx';
import type { Prompt, Step } from './tour.ts';

type Cluster = FrameCluster<BoatMember>;

/** How long the page waits for its members before it offers to start over. */
const patienceMs = 30_000;

export async function showCluster(place: Element, scorePlace: Element, probing: Promise<ProbedLinks>): Promise<void> {
  const [slot, links] = await Promise.all([claimSlot('boats'), probing]);
  const cluster: Cluster = new FrameCluster({ page: 'live-example/', slot, ...links });
  createTranslatableRoot(place).render(<BoatCluster {...{ cluster, scorePlace }} />);
}

function useChallenge(cluster: Cluster): Challenge | null {
  const [challenge, setChallenge] = useState<Challenge | null>(null);
  const group = cluster.saved?.group;
  useEffect(() => {
    if (group === undefined) return undefined;
    const started = new Challenge(cluster, group);
    setChallenge(started);
    return () => {
      started.discard();
      setChallenge(null);
    };
  }, [cluster, group]);
  useRedrawing(useCallback(() => challenge?.advance(), [challenge]));
  return challenge;
}

/** Returns the story's prompt, unless the members are starting, have failed, or take too long. */
function usePrompt(cluster: Cluster, challenge: Challenge | null): Prompt {
  const frames = cluster.getFrames();
  const fallback = useLinkFallback(cluster, frames, challenge?.collector ?? null);
  const prompt = challenge?.prompt ?? {
    title: 'Starting three real members in this page…',
    text: fallback ?? 'Each has its own log, store and vote.',
    label: 'Connecting…',
    step: null,
  };
  const isWaiting = prompt.step === null;
  const [isStalled, setStalled] = useState(false);
  useEffect(() => {
    const timer = isWaiting ? setTimeout(() => setStalled(true), patienceMs) : undefined;
    return () => {
      clearTimeout(timer);
      setStalled(false);
    };
  }, [isWaiting, frames, challenge?.cuts]);
  const failed = frames.find((frame) => frame.state === 'failed');
  if (failed) return { title: `${failed.name} cannot run.`, text: failed.problem, label: 'Try again', step: 'restore' };
  if (!isWaiting || !isStalled) return prompt;
  const text = 'You can keep waiting, or start over with new seas.';
  return { title: 'The members have not all agreed on a leader.', text, label: 'Start over', step: 'start-over' };
}

interface BoatClusterProps {
  readonly cluster: Cluster;
  readonly scorePlace: Element;
}

function BoatCluster({ cluster, scorePlace }: BoatClusterProps): ReactElement {
  const frames = useSyncExternalStore(cluster.subscribe, cluster.getFrames);
  const challenge = useChallenge(cluster);
  const { title, text, label, step } = usePrompt(cluster, challenge);
  const [showsInternals, setShowsInternals] = useState(false);
  const [isInviting, setInviting] = useState(false);
  const guestLink = `live-example/?guest${cluster.saved?.invite ?? ''}`;
  const canPhonesJoin = usePhonesCanJoin(cluster.saved && guestLink) === true && cluster.usesWebRtc;
  const totals = challenge?.score.totals ?? null;
  const origin = [...explainOrigin(cluster), ...explainDeleted(totals)];
  const notes = challenge?.journal.notes ?? [firstNote];
  // Failed members may have lost their stores, which shows only when they reopen.
  const isInDoubt = 2 * frames.filter(({ state }) => state === 'failed').length > frames.length;

  const perform = (chosen: Step): void => {
    if (chosen === 'restore') {
      challenge?.setCuts([]);
      for (const { name, state } of frames) if (state === 'closed' || state === 'failed') cluster.reopen(name);
    } else if (chosen === 'start-over') void cluster.startOver();
    else if (chosen === 'break') location.assign('lab/#break');
    else void challenge?.perform(chosen);
  };
  const invite = (): void => {
    if (canPhonesJoin) setInviting(true);
    else open(guestLink, '_blank', 'noopener');
  };

  return (
    <>
      {createPortal(<Scoreboard {...{ totals, isInDoubt }} />, scorePlace)}
      <p className="origin" role="status">
        {origin.join(' ')}
      </p>
      <div className="stage">
        <div className="prompt">
          <p id="story" role="status">
            <strong>{title}</strong> {text}
          </p>
          <div className="actions">
            {/* One button for all steps, and never `disabled`, so that it keeps the keyboard focus. */}
            <button className="primary" aria-disabled={step === null} onClick={() => step !== null && perform(step)}>
              {label}
            </button>
            {step === 'break' && (
              <>
                <button onClick={invite}>{canPhonesJoin ? 'Add your phone' : 'Add a tab'}</button>
                <a className="secondary" href="#build">
                  Build this
                </a>
              </>
            )}
          </div>
        </div>
        <p className="latest-note">{notes[0]?.text}</p>
        <Seas {...{ cluster, challenge }} />
        <div className="tools">
          <button aria-expanded={showsInternals} onClick={() => setShowsInternals(!showsInternals)}>
            {showsInternals ? 'Hide' : 'Show'} messages
          </button>
          <a href="#build">See the code</a>
          <button onClick={() => perform('start-over')}>Start over</button>
        </div>
      </div>
      {showsInternals && challenge && <Internals challenge={challenge} />}
      {notes.length > 1 && (
        <section className="journal" aria-labelledby="journal-title">
          <h2 id="journal-title">What happened to each boat</h2>
          <ol>
            {notes.map((note) => (
              <li key={note.boat}>{note.text}</li>
            ))}
          </ol>
        </section>
      )}
      {isInviting && <PhoneInvite link={guestLink} onClose={() => setInviting(false)} />}
    </>
  );
}

function explainDeleted(totals: Totals | null): readonly string[] {
  if (totals === null || totals.deleted === 0) return [];
  const { deleted } = totals;
  if (deleted === null) return ['Any boats that you had added are lost.'];
  return [`That lost ${deleted} acknowledged ${deleted === 1 ? 'boat' : 'boats'}.`];
}

interface ScoreboardProps {
  /** Null until the group exists. */
  readonly totals: Totals | null;
  readonly isInDoubt: boolean;
}

function Scoreboard({ totals, isInDoubt }: ScoreboardProps): ReactElement {
  const { elections = 0, deleted = 0 } = totals ?? {};
  const acknowledged = (totals?.acknowledged ?? 0) + (deleted ?? 0);
  const lost = (totals?.lost ?? 0) + (deleted ?? 0);
  const isUnknown = lost === 0 && (totals === null || deleted === null || isInDoubt);
  return (
    <dl>
      <div>
        <dt>{elections === 1 ? 'election' : 'elections'} survived</dt>
        <dd>{elections}</dd>
      </div>
      <div>
        <dt>{acknowledged === 1 ? 'boat' : 'boats'} acknowledged</dt>
        <dd>{acknowledged}</dd>
      </div>
      <div className={lost > 0 ? 'failed' : undefined}>
        <dt>{lost === 1 ? 'boat' : 'boats'} lost</dt>
        <dd>{isUnknown ? '?' : lost}</dd>
      </div>
    </dl>
  );
}
