/** The lab: a whole cluster in one page, on virtual time, to watch and to break. */
import { lazy, type ReactElement, Suspense, useCallback, useEffect, useMemo, useState } from 'react';
import { course, lessons, neighboursOf } from '../lessons/all.ts';
import { LessonMenu } from '../lessons/lesson-menu.tsx';
import { LessonPanel } from '../lessons/lesson-panel.tsx';
import type { Lesson } from '../lessons/lesson.ts';
import { figure2 } from '../lessons/paper-figures.ts';
import { PracticeOffer } from '../lessons/practice-offer.tsx';
import type { Task } from '../tasks/task.ts';
import { TaskMenu } from '../tasks/task-menu.tsx';
import { TaskPanel } from '../tasks/task-panel.tsx';
import { LogLegend } from '../view/log-legend.tsx';
import { Logs } from '../view/logs.tsx';
import { fullNotation, NotationContext } from '../view/notation.ts';
import { allControls, type Control, ControlsContext } from '../view/offered-controls.ts';
import type { Selection } from '../view/ring.tsx';
import { Timeline } from '../view/timeline.ts';
import { violatedIndexIn } from '../view/violated-entry.ts';
import { readOfferingLesson, readSelection } from './address.ts';
import { isControlled, notify } from './parent-page.ts';
import { ClusterMenu } from './cluster-menu.tsx';
import { TimeControls } from './controls.tsx';
import { EverythingSwitch } from './everything-switch.tsx';
import { finishedLessons } from './finished.ts';
import { Help } from './help.tsx';
import { LinkPanel } from './link-panel.tsx';
import { MemberDetails, MemberPanel } from './member-panel.tsx';
import { MessagePanel } from './message-panel.tsx';
import { PartitionMenu } from './partition-menu.tsx';
import type { Player } from './player.ts';
import { openFirst, thePlayer } from './opening.ts';
import { usePresenting } from './presenting.ts';
import { RequestList } from './request-list.tsx';
import { onceRunChanges } from './run-link.ts';
import { press, useShortcuts } from './shortcuts.ts';
import { SpaceTimeView } from './space-time-view.tsx';
import { Stage } from './stage.tsx';
import { EventLog } from './event-log.tsx';
import { useFrame } from './use-frame.ts';
import { playAlone } from './kiosk.ts';
import '../view/workbench.css';

const PaperSummary = lazy(async () => ({ default: (await import('../lessons/paper-summary.tsx')).PaperSummary }));

const shortestSpanMs = 1000;
const usualSpanMs = 12_000;
const longestSpanMs = 240_000;

export interface LabProps {
  /** Shows only the cluster, for a frame in another page. */
  readonly isEmbedded: boolean;
  /** Plays by itself. */
  readonly isKiosk: boolean;
}

function controlsOf(lesson: Lesson | null, task: Task | null, isBreaking: boolean): ReadonlySet<Control> {
  if (isBreaking) return new Set(['pause', 'timeline', 'rules']);
  if (lesson !== null) return new Set(lesson.controls);
  return task?.controls === undefined ? allControls : new Set(['pause', ...task.controls]);
}

/** The end of the course. The page reloads at a new fragment, and then shows the checker. */
const checker = {
  title: 'Check your own Raft',
  open: (): void => {
    location.hash = '#check';
  },
};

/** "Learn" and "Visualizer" in the static header are the same page, so the open lesson decides which is current. */
function markInHeader(isLearning: boolean): void {
  for (const link of document.querySelectorAll<HTMLAnchorElement>('.masthead a[href*="lab/"]'))
    link.ariaCurrent = (link.hash === '#learn') === isLearning ? 'page' : null;
}

export function Lab({ isEmbedded, isKiosk }: LabProps): ReactElement {
  const player = thePlayer();
  const [problem, setProblem] = useState<string | null>(null);
  const [selection, setSelection] = useState(() => readSelection(location.hash));
  const [lesson, setLesson] = useState<Lesson | null>(null);
  const [firstStep, setFirstStep] = useState(0);
  const [isResumed, setIsResumed] = useState(false);
  const [lessonNotation, setLessonNotation] = useState(fullNotation);
  const [task, setTask] = useState<Task | null>(null);
  const [offeredBy, setOfferedBy] = useState(() => lessons.find(({ id }) => id === readOfferingLesson(location.hash)));
  /** The student has broken the rule that the open lesson offers. */
  const [isBreaking, setIsBreaking] = useState(false);
  const [showsAll, setShowsAll] = useState(false);
  const notation = useMemo(() => {
    if (lesson === null || isBreaking) return fullNotation;
    return showsAll ? new Set([...lessonNotation, ...fullNotation]) : lessonNotation;
  }, [lesson, lessonNotation, showsAll, isBreaking]);
  const controls = useMemo(
    () => (showsAll ? allControls : controlsOf(lesson, task, isBreaking)),
    [lesson, task, showsAll, isBreaking],
  );
  const [finished, setFinished] = useState(finishedLessons.read);
  const finish = useCallback(({ id }: Lesson) => {
    finishedLessons.add(id);
    setFinished((before) => new Set([...before, id]));
  }, []);
  useEffect(() => {
    markInHeader(lesson !== null);
  }, [lesson]);
  const [span, setSpan] = useState(usualSpanMs);
  const [isPresenting, present] = usePresenting();
  const [isHelping, setIsHelping] = useState(false);
  const recording = useFrame(player, () => player.recording);
  const timeline = useMemo(() => new Timeline(recording), [recording]);

  /** Opens a lesson as a new history entry, so that the browser's Back button returns to what was open before. */
  const begin = (chosen: Lesson, step = 0): void => {
    if (chosen !== lesson) history.pushState(null, '', `#lesson=${chosen.id}`);
    setSelection(null);
    setFirstStep(step);
    setIsResumed(false);
    setTask(null);
    setLesson(chosen);
  };
  const lessonId = lesson?.id;
  const keepStep = useCallback(
    (step: number) => {
      history.replaceState(null, '', `#lesson=${lessonId}&step=${step + 1}`);
    },
    [lessonId],
  );
  /** A student who goes from one task to another keeps the way back to the course. */
  const beginTask = (chosen: Task, after = task === null ? undefined : offeredBy): void => {
    const origin = after === undefined ? '' : `&after=${after.id}`;
    setOfferedBy(after);
    setSelection(null);
    setIsResumed(false);
    setLesson(null);
    if (chosen !== task) history.pushState(null, '', `#task=${chosen.id}${origin}`);
    setTask(chosen);
  };
  useEffect(() => {
    void openFirst(player).then(({ problem: found, lesson: asked, step, task: wanted, isResumed: resumes }) => {
      // The visitor may have begun one by now.
      if (wanted !== null) setTask(wanted);
      setProblem(found);
      setFirstStep(step);
      setIsResumed(resumes);
      if (asked !== null) setLesson(asked);
    });
  }, [player]);
  useEffect(() => (problem === null ? undefined : onceRunChanges(player, () => setProblem(null))), [player, problem]);

  // A short recording fills the diagram.
  const recordedMs = useFrame(player, ({ recorded }) => (recorded === null ? null : player.recording.end));
  useEffect(() => {
    setSpan(recordedMs === null ? usualSpanMs : Math.min(usualSpanMs, Math.max(shortestSpanMs, 1.1 * recordedMs)));
  }, [recordedMs]);

  const zoom = (factor: number): void => {
    setSpan((now) => Math.min(longestSpanMs, Math.max(shortestSpanMs, now * factor)));
  };
  const seek = (at: number): void => {
    player.pause();
    player.seek(at);
  };
  const help = (): void => {
    setIsHelping(true);
  };
  const context = { player, selection, select: setSelection, zoom, help, present };
  useShortcuts(context);
  useEffect(() => (isKiosk ? playAlone(player) : undefined), [isKiosk, player]);

  const member = useFrame(player, ({ picture }) =>
    selection?.kind === 'member' && picture.members.has(selection.id) ? selection.id : undefined,
  );
  const flight = useFrame(player, ({ time }) =>
    selection?.kind === 'message' ? recording.flights(time).find(({ id }) => id === selection.id) : undefined,
  );
  const { previous, next } = lesson === null ? {} : neighboursOf(lesson);
  const afterLast = lesson === course.at(-1) ? checker : null;
  const following = next === undefined ? afterLast : { title: next.title, open: () => begin(next) };
  const continueAfter = (done: Lesson): void => {
    const { next: upcoming } = neighboursOf(done);
    if (upcoming === undefined) begin(done, done.steps.length);
    else begin(upcoming);
  };
  const backOut = (): void => {
    if (isControlled) notify({ over: 'back' });
    else if (previous !== undefined) begin(previous, previous.steps.length);
  };
  const [hasChosenMember, setHasChosenMember] = useState(false);
  if (member !== undefined && !hasChosenMember) setHasChosenMember(true);
  const isHinted = !hasChosenMember && selection === null && lesson === null && recordedMs === null && !isKiosk;
  const isTaught = lesson !== null || task !== null;
  const everythingSwitch = <EverythingSwitch isOn={showsAll} onChange={setShowsAll} />;
  const requests = recordedMs === null && (lesson === null || showsAll) && (
    <RequestList
      player={player}
      timeline={timeline}
      isTaught={isTaught}
      onShow={(at, id) => {
        seek(at);
        setSelection({ kind: 'member', id });
      }}
    />
  );
  const workbench = (
    <div className="workbench">
      {!isEmbedded && (
        <ClusterMenu
          player={player}
          onTask={beginTask}
          onTrace={() => {
            setLesson(null);
            setTask(null);
            history.replaceState(null, '', location.pathname + location.search);
          }}
          selection={selection}
          isTaught={isTaught}
          onHelp={help}
          onProblem={setProblem}
          onKey={(key) => {
            press(key, context);
          }}
        >
          {task === null || controls.has('rest') ? (
            <LessonMenu lesson={lesson} finished={finished} onLesson={begin} />
          ) : (
            <TaskMenu onTask={beginTask} />
          )}
        </ClusterMenu>
      )}
      {isEmbedded && task !== null && controls.has('partition') && (
        <div className="cluster-menu for-task" role="toolbar" aria-label="Cluster">
          <PartitionMenu player={player} />
        </div>
      )}
      <Stage player={player} selection={selection} onSelect={setSelection} problem={problem} />
      {notation.has('logs') && (
        <section className="log-view" aria-label="Logs of all members">
          <h2>
            Logs <small>Each entry has {notation.has('terms') && 'a term and '}a command.</small>
          </h2>
          <AllLogs
            player={player}
            isRetry={timeline.isRetry}
            labels={isBreaking ? undefined : lesson?.logLabels}
            hasSpareColumn={lesson !== null && notation.has('progress')}
            selection={selection}
            onSelect={setSelection}
          />
          <LogLegend />
        </section>
      )}
      <aside>
        {!isTaught && (
          <>
            {requests}
            {member !== undefined && <MemberDetails player={player} timeline={timeline} id={member} />}
            <RunEventLog player={player} timeline={timeline} onSeek={seek} />
          </>
        )}
        {lesson !== null && (
          <LessonPanel
            key={lesson.id}
            lesson={lesson}
            player={player}
            firstStep={firstStep}
            isResumed={isResumed}
            onStep={keepStep}
            onNotation={setLessonNotation}
            onFinish={finish}
            offer={
              !isEmbedded &&
              lesson.practice !== undefined && (
                <PracticeOffer
                  practice={lesson.practice}
                  player={player}
                  onTask={(chosen) => beginTask(chosen, lesson)}
                  onBreaking={setIsBreaking}
                />
              )
            }
            next={isEmbedded ? null : following}
            onPrevious={isControlled || (!isEmbedded && previous !== undefined) ? backOut : null}
            onEnd={
              isEmbedded
                ? null
                : () => {
                    setLesson(null);
                    history.replaceState(null, '', location.pathname + location.search);
                  }
            }
          >
            {everythingSwitch}
          </LessonPanel>
        )}
        {lesson?.id === figure2.id && (
          <Suspense>
            <PaperSummary player={player} chosen={member} />
          </Suspense>
        )}
        {task !== null && (
          <TaskPanel
            key={task.id}
            task={task}
            isResumed={isResumed}
            player={player}
            onTask={beginTask}
            onCourse={offeredBy === undefined ? null : () => continueAfter(offeredBy)}
            onEnd={() => {
              setTask(null);
              history.replaceState(null, '', location.pathname + location.search);
            }}
          >
            {everythingSwitch}
          </TaskPanel>
        )}
      </aside>
      <div className="under">
        {isHinted && (
          <p className="first-hint">
            <strong>Click a member</strong> to write to it, crash it or isolate it.
          </p>
        )}
        {member !== undefined && (
          <MemberPanel player={player} id={member}>
            {isTaught && requests}
            {isTaught && <MemberDetails player={player} timeline={timeline} id={member} />}
          </MemberPanel>
        )}
        {flight !== undefined && <MessagePanel player={player} flight={flight} />}
        {selection?.kind === 'link' && controls.has('links') && (
          <LinkPanel player={player} between={selection.between} />
        )}
        {notation.has('space-time') && (
          <section className="time-view" aria-label="Space-time diagram">
            <SpaceTimeView
              player={player}
              timeline={timeline}
              selection={selection}
              span={span}
              zoom={zoom}
              seek={seek}
            />
          </section>
        )}
      </div>
      <TimeControls player={player} isPresenting={isPresenting} present={present} />
      <Help
        isOpen={isHelping}
        onClose={() => {
          setIsHelping(false);
        }}
      />
    </div>
  );
  return (
    <NotationContext value={notation}>
      <ControlsContext value={controls}>{workbench}</ControlsContext>
    </NotationContext>
  );
}

interface LogsProps {
  readonly player: Player;
  readonly hasSpareColumn: boolean;
  readonly isRetry: Timeline['isRetry'];
  readonly labels: Lesson['logLabels'];
  readonly selection: Selection;
  readonly onSelect: (selection: Selection) => void;
}

function AllLogs({ player, ...props }: LogsProps): ReactElement {
  const picture = useFrame(player, (frame) => frame.picture);
  const violation = useFrame(player, ({ broken, time }) => (broken?.at === time ? broken.message : null));
  const violated = violation === null ? undefined : violatedIndexIn(violation);
  return <Logs picture={picture} violated={violated} {...props} />;
}

function RunEventLog({
  player,
  timeline,
  onSeek,
}: {
  readonly player: Player;
  readonly timeline: Timeline;
  readonly onSeek: (time: number) => void;
}): ReactElement {
  const time = useFrame(player, (frame) => frame.time);
  return <EventLog timeline={timeline} time={time} onSeek={onSeek} />;
}
