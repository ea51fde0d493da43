/** Shows a task's goal and the student's progress. */
import { type ReactElement, type ReactNode, useContext, useEffect, useMemo, useRef, useState } from 'react';
import { Button } from 'react-aria-components';
import { readSetup } from '../../toolkit/simulation/cluster-actions.ts';
import { finishedTasks } from '../lab/finished.ts';
import { notify } from '../lab/parent-page.ts';
import type { Frame, Player } from '../lab/player.ts';
import { controlBy } from '../lab/step-control.ts';
import { useFrame } from '../lab/use-frame.ts';
import { SourceLink } from '../lessons/source-link.tsx';
import { ControlsContext } from '../view/offered-controls.ts';
import { tasks } from './all.ts';
import { Attempt, firstAct, type Task } from './task.ts';
import './task.css';

interface TaskPanelProps {
  readonly task: Task;
  readonly player: Player;
  /** The player shows the student's attempt from before a reload. Read once. */
  readonly isResumed: boolean;
  readonly onEnd: () => void;
  /** Another task is wanted. */
  readonly onTask: (task: Task) => void;
  /** Returns to the course; null unless a lesson has offered the task. */
  readonly onCourse: (() => void) | null;
  /** Shown after the buttons. */
  readonly children: ReactNode;
}

/** Another seed is as good as this one. Broken rules, other members, and a past in which less was done are not. */
function isOnTask({ setup, before = [] }: Task, { run, recorded }: Frame): boolean {
  const wanted = [readSetup({ ...setup, seed: run.setup.seed }), before];
  return (
    recorded === null && JSON.stringify([run.setup, run.actions.slice(0, before.length)]) === JSON.stringify(wanted)
  );
}

function isUntouched({ setup, before = [] }: Task, { run, recorded }: Frame): boolean {
  return recorded === null && JSON.stringify([run.setup, run.actions]) === JSON.stringify([readSetup(setup), before]);
}

/**
 * Starts the playback at the student's first action, whose effect would otherwise never show. Once time has run, a
 * pause is the student's own, in which to take several actions at the same instant.
 */
function playAtFirstAction(task: Task, player: Player): void {
  const stop = player.subscribe(() => {
    const { isPlaying, run } = player.frame;
    const isOpen = isOnTask(task, player.frame);
    if (isOpen && !isPlaying && firstAct(task, run.actions) === null) return;
    stop();
    if (isOpen) player.play();
  });
}

async function begin(task: Task, player: Player): Promise<void> {
  const { setup, before = [], from } = task;
  player.pause();
  await player.open({ setup: readSetup(setup), actions: before }, from);
  if (matchMedia('(prefers-reduced-motion: reduce)').matches) playAtFirstAction(task, player);
  else player.play();
}

export function TaskPanel(props: TaskPanelProps): ReactElement {
  const { task, player, onEnd, onTask, onCourse, children } = props;
  const hasAllControls = useContext(ControlsContext).has('rest');
  const [hints, setHints] = useState(0);
  const [isDone, setIsDone] = useState(false);
  const panel = useRef<HTMLElement>(null);
  const [isResumed] = useState(props.isResumed);
  const [hasStarted, setHasStarted] = useState(isResumed);
  useEffect(() => {
    if (isResumed) return;
    void begin(task, player).then(() => {
      setHasStarted(true);
    });
  }, [task, player, isResumed]);

  const recording = useFrame(player, () => player.recording);
  const isRightCluster = useFrame(player, (frame) => isOnTask(task, frame));
  const since = useFrame(player, ({ run }) => firstAct(task, run.actions));
  const attempt = useMemo(() => new Attempt(task, recording, since ?? task.from), [task, recording, since]);
  const goals = useFrame(player, ({ time }) => attempt.goalsAt(time));
  const doneAt = useFrame(player, ({ time }) => (isRightCluster && since !== null ? attempt.doneBy(time) : null));

  useEffect(() => {
    if (doneAt === null || isDone) return;
    // The moment in which it is done stays on the screen.
    player.pause();
    player.seek(doneAt);
    setIsDone(true);
    finishedTasks.add(task.id);
    notify({ done: task.id });
  }, [doneAt, isDone, player, task]);
  // On a phone, the student may be further down. On a low screen, the reason is at the end of the panel.
  useEffect(() => {
    if (!isDone) return;
    panel.current?.scrollIntoView({ block: 'nearest' });
    panel.current?.scrollTo({ top: panel.current.scrollHeight });
  }, [isDone]);

  useEffect(() => {
    const shown = isDone ? task.hints.length : hints;
    return controlBy({
      showsOwnRun: () => isUntouched(task, player.frame),
      next: () => {
        if (shown < task.hints.length) setHints(shown + 1);
        return shown < task.hints.length;
      },
      back: () => {
        if (!isDone && shown > 0) setHints(shown - 1);
        return !isDone && shown > 0;
      },
    });
  }, [hints, isDone, player, task]);

  const next = tasks[tasks.indexOf(task) + 1];
  const again = (): void => {
    setIsDone(false);
    void begin(task, player);
  };
  return (
    <section ref={panel} className="panel lesson task" aria-label="Task">
      <h2>{task.title}</h2>
      <p>{task.aim}</p>
      {hasStarted && !isRightCluster && (
        <p role="status">This is a different cluster. Start over to attempt the task.</p>
      )}
      {isRightCluster && (
        <ul className="goals">
          {goals.map((goal, i) => (
            <li key={i} className={goal.isDone ? 'done' : 'open'}>
              <span className="for-readers">{goal.isDone ? 'Done: ' : 'To do: '}</span>
              {goal.text}
            </li>
          ))}
        </ul>
      )}
      {!isDone && hints > 0 && (
        <p className="hint" role="status">
          {task.hints[hints - 1]}
        </p>
      )}
      {isDone && (
        <>
          <p className="because" role="status">
            <strong>Done.</strong> {task.because}
          </p>
          <p className="quiet">
            <SourceLink source={task.source} />
          </p>
        </>
      )}
      <div className="button-row">
        {!isDone && hints < task.hints.length && (
          <Button
            onPress={() => {
              setHints(hints + 1);
            }}
          >
            {hints === 0 ? 'Give me a hint' : 'Another hint'}
          </Button>
        )}
        {onCourse !== null && (
          <Button className={isDone ? 'primary' : ''} onPress={onCourse}>
            Back to the course
          </Button>
        )}
        {isDone && next !== undefined && onCourse === null && (
          <Button
            className="primary elsewhere"
            onPress={() => {
              onTask(next);
            }}
          >
            Next: {next.title}
          </Button>
        )}
        <Button onPress={again}>Start over</Button>
        {(hasAllControls || (isDone && onCourse === null)) && (
          <Button className="elsewhere" onPress={onEnd}>
            End the task
          </Button>
        )}
        {children}
      </div>
    </section>
  );
}
