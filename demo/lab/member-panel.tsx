/** The detail panel of a member: its state, the available actions, and explanations of its decisions. */
import type { NodeId } from 'flotilla';
import {
  memo,
  type ReactElement,
  type ReactNode,
  type SyntheticEvent,
  useContext,
  useEffect,
  useRef,
  useState,
} from 'react';
import { Button } from 'react-aria-components';
import type { ClusterAction } from '../../toolkit/simulation/cluster-actions.ts';
import { type DecisionRecord, newestDecisions } from '../../toolkit/trace/explanations.ts';
import { lastOf, type MemberPicture } from '../../toolkit/trace/picture.ts';
import type { LinkRecord } from '../../toolkit/trace/records.ts';
import { letterOf, preCandidateMeaning, standing, withLetters } from '../view/names.ts';
import { type Control, ControlsContext } from '../view/offered-controls.ts';
import { type Timeline, whyNotCommitted } from '../view/timeline.ts';
import type { Frame, Player } from './player.ts';
import { useFrame } from './use-frame.ts';

type ScriptedAction = readonly [
  label: string,
  kind: Extract<ClusterAction, { readonly member: unknown }>['kind'],
  title: string,
];

/** The actions that a task can offer by themselves. */
const controlFor: Partial<Record<ScriptedAction[1], Control>> = {
  crash: 'crash',
  start: 'crash',
  'time-out': 'time-out',
};

/** What decides about what can be done to a member. */
interface MemberActionsProps {
  readonly player: Player;
  readonly id: NodeId;
  readonly condition: MemberPicture['condition'];
  readonly isHidden: boolean;
  readonly isDiskFull: boolean;
  readonly isLeader: boolean;
  readonly hasVote: boolean;
}

function actionsFor({
  condition,
  isHidden,
  isDiskFull,
  isLeader,
  hasVote,
}: MemberActionsProps): readonly ScriptedAction[] {
  if (condition === 'gone' || condition === 'starting')
    return [['Restart', 'start', 'Restarts from its persistent state']];
  if (condition === 'frozen')
    return [
      ['Resume', 'wake', 'Continues where it was frozen'],
      ['Crash', 'crash', 'Loses its volatile state'],
    ];
  return [
    ['Crash', 'crash', 'The process dies without notifying its peers. Its persistent state survives'],
    ['Close', 'leave', 'The page closes gracefully and notifies its peers'],
    ['Freeze', 'freeze', 'Keeps its memory but stops running, like a frozen background tab'],
    isHidden
      ? ['Show', 'show', 'Its timers are no longer throttled']
      : ['Hide', 'hide', 'Its timers are throttled to once per second, as in a hidden tab'],
    ['Time out', 'time-out', 'Its election timer expires now'],
    ...(isLeader ? [] : ([['Make leader', 'transfer', 'The current leader transfers leadership to it']] as const)),
    ['Snapshot', 'snapshot', 'Takes a snapshot and compacts its log'],
    isDiskFull
      ? ['Free disk space', 'free-disk', 'Writes succeed again']
      : ['Fill disk', 'fill-disk', 'Almost all writes fail'],
    ['Wipe disk', 'wipe', 'Loses its persistent state and rejoins as a new member'],
    hasVote
      ? ['Demote', 'demote', 'It becomes a learner']
      : ['Promote', 'promote', 'It becomes a voter once it has caught up'],
    ['Remove', 'remove', 'Removes it from the cluster permanently'],
  ];
}

interface MemberProps {
  readonly player: Player;
  readonly id: NodeId;
}

interface DetailsProps extends MemberProps {
  readonly timeline: Timeline;
}

/** What can be done to a member. */
export function MemberPanel({ player, id, children }: MemberProps & { readonly children?: ReactNode }): ReactNode {
  const member = useFrame(player, ({ picture }) => picture.members.get(id));
  const canWrite = useContext(ControlsContext).has('write');
  const panel = useRef<HTMLElement>(null);
  // On a phone the buttons are below the ring. `scrollIntoView` would move the slides around a frame as well.
  useEffect(() => {
    const room = Number.parseFloat(getComputedStyle(document.documentElement).scrollPaddingBottom) || 0;
    const hidden =
      (panel.current?.querySelector('.button-row')?.getBoundingClientRect().bottom ?? 0) + room - innerHeight;
    if (hidden > 0) scrollBy(0, hidden);
  }, [id]);
  if (member === undefined) return null;
  const { role, condition, troubles, voters } = member;
  const name = letterOf(id);
  return (
    <section ref={panel} className="panel" aria-label={`Member ${name}`}>
      <header>
        <h2>
          {name} <small>{standing(member)}</small>
        </h2>
        {condition === 'running' && canWrite && <Client player={player} id={id} />}
      </header>
      <MemberActions
        player={player}
        id={id}
        condition={condition}
        isHidden={troubles.includes('hidden')}
        isDiskFull={troubles.includes('disk full')}
        isLeader={role === 'leader'}
        hasVote={voters.includes(id)}
      />
      {children}
    </section>
  );
}

/** What a member knows, and why it decided as it did. */
export function MemberDetails({ player, timeline, id }: DetailsProps): ReactNode {
  const picture = useFrame(player, (frame) => frame.picture);
  const member = picture.members.get(id);
  if (member === undefined) return null;
  const { role, term, vote, leader, commit, applied, appliedState, durable, log } = member;
  const waiting = role === 'leader' ? whyNotCommitted(picture, member) : null;
  return (
    <section className="panel details" tabIndex={0} aria-label={`State of ${letterOf(id)}`}>
      <dl className="facts">
        <Fact name="Term" value={term} />
        <Fact name="Voted for" value={vote === null ? 'none' : letterOf(vote)} />
        <Fact name="Leader" value={leader === null ? 'unknown' : letterOf(leader)} />
        <Fact name="Last index" value={lastOf(log)} />
        <Fact name="On disk" value={durable} />
        <Fact name="Committed" value={commit} />
        <Fact name="Applied" value={applied} />
        {appliedState !== undefined && <Fact name="State" value={appliedState || 'empty'} />}
      </dl>
      {role === 'pre-candidate' && member.condition === 'running' && <p className="why">{preCandidateMeaning}</p>}
      {waiting !== null && <p className="why">{waiting}</p>}
      <Decisions player={player} timeline={timeline} id={id} />
    </section>
  );
}

const MemberActions = memo(function MemberActions(props: MemberActionsProps): ReactElement {
  const { player, id } = props;
  const controls = useContext(ControlsContext);
  const offered = actionsFor(props).filter(([, kind]) => controls.has(controlFor[kind] ?? 'rest'));
  return (
    <div className="button-row">
      {controls.has('isolate') && <CutOff player={player} id={id} />}
      {offered.map(([label, kind, title]) => (
        <span key={kind} title={title}>
          <Button onPress={() => void player.act({ kind, member: id } as ClusterAction)}>{label}</Button>
        </span>
      ))}
    </div>
  );
});

function Fact({ name, value }: { readonly name: string; readonly value: string | number }): ReactElement {
  return (
    <div>
      <dt>{name}</dt>
      <dd>{value}</dd>
    </div>
  );
}

function CutOff({ player, id }: MemberProps): ReactElement {
  const cutsOf = ({ picture }: Frame): LinkRecord[] =>
    [...picture.links.values()].filter(({ isCut, from, to }) => isCut && (from === id || to === id));
  const cuts = useFrame(player, (frame) => cutsOf(frame).length);
  const paths = useFrame(player, ({ picture }) => 2 * (picture.members.size - 1));
  const cut = (
    <span title="Cuts all of its links">
      <Button onPress={() => void player.act({ kind: 'part', side: [id] })}>Isolate</Button>
    </span>
  );
  const heal = (
    <span title="Heals all of its links">
      <Button
        onPress={() =>
          void player.act(...cutsOf(player.frame).map(({ from, to }) => ({ kind: 'heal', from, to }) as const))
        }
      >
        Reconnect
      </Button>
    </span>
  );
  return (
    <>
      {cuts < paths && cut}
      {cuts > 0 && heal}
    </>
  );
}

/** A client that writes and reads through this member. */
const Client = memo(function Client({ player, id }: { readonly player: Player; readonly id: NodeId }): ReactElement {
  const written = useFrame(player, ({ run }) => run.actions.filter(([, { kind }]) => kind === 'write').length);
  const canRead = useContext(ControlsContext).has('rest');
  const [typed, setTyped] = useState<string | null>(null);
  // Each write has a value of its own, whichever member takes it.
  const value = typed ?? String(written + 1);
  const write = (event: SyntheticEvent): void => {
    event.preventDefault();
    setTyped(null);
    void player.act({ kind: 'write', member: id, key: 'x', value });
  };
  return (
    <form className="client" onSubmit={write}>
      <label>
        x ={' '}
        <input
          type="number"
          step="any"
          required
          value={value}
          onChange={({ target }) => {
            // The limit of a write in a saved run.
            target.setCustomValidity(target.value.length > 40 ? 'Use at most 40 characters.' : '');
            setTyped(target.value);
          }}
        />
      </label>
      <Button type="submit" className="primary">
        Write
      </Button>
      {canRead && <Button onPress={() => void player.act({ kind: 'read', member: id, key: 'x' })}>Read</Button>}
    </form>
  );
});

/** Rules that pass on every heartbeat are not worth showing. */
const routine = new Set([
  'isLeaderOfTerm',
  'heartbeatCommit',
  'knowsCommit',
  'holdsWhatWasCommitted',
  'isConfirmed',
  'isPossibleAcknowledgement',
  'applicable',
  'mayServeRead',
  'mayOverwrite',
]);

function isNews({ decision: { rule, verdict } }: DecisionRecord): boolean {
  // The rule only saves a check, and the check has its own explanation.
  if (rule === 'isKnownToAgree') return false;
  if (rule === 'isConflict') return verdict === true;
  return !routine.has(rule) || verdict === false;
}

const shownDecisions = 5;
const searchedRecords = 3000;

const secondsOf = (ms: number): string => `${(ms / 1000).toFixed(1)} s`;

function Decisions({ player, timeline, id }: DetailsProps): ReactElement {
  const { recording, frame } = player;
  const end = recording.countUntil(frame.time);
  const recent = recording.records.slice(Math.max(0, end - searchedRecords), end);
  const described = newestDecisions(recent, shownDecisions, (record) => record.node === id && isNews(record));
  const truncation = timeline.events.findLast(
    ({ at, topic, nodes }) => topic === 'truncation' && at <= frame.time && nodes.includes(id),
  );
  return (
    <div className="decisions">
      <h2>Why?</h2>
      {truncation !== undefined && (
        <p className="why">
          <time>Latest truncation, at {secondsOf(truncation.at)}:</time> {truncation.text}
        </p>
      )}
      {described.length === 0 && <p className="quiet">No recent decisions.</p>}
      <ol>
        {described.map(({ sentence, source, at, term }, i) => (
          <li key={`${at} ${i}`}>
            <time>
              Decided at {secondsOf(at)}, in term {term}:
            </time>{' '}
            <q>{withLetters(sentence)}</q>
            <cite>{source}</cite>
          </li>
        ))}
      </ol>
    </div>
  );
}
