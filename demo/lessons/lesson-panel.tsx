/** Shows a lesson: says what to look at, asks what will happen, and plays it. */
import {
  type ReactElement,
  type ReactNode,
  useContext,
  useEffect,
  useLayoutEffect,
  useRef,
  useState,
  useSyncExternalStore,
} from 'react';
import { Button } from 'react-aria-components';
import type { Player } from '../lab/player.ts';
import { controlBy } from '../lab/step-control.ts';
import type { Notation } from '../view/notation.ts';
import { ControlsContext } from '../view/offered-controls.ts';
import { setBookmark } from './bookmark.ts';
import { type Lesson, notationAt, type Prediction } from './lesson.ts';
import { LessonPlayer } from './lesson-player.ts';
import { SourceLink } from './source-link.tsx';
import { keepEndInView } from './keep-end-in-view.ts';
import { revealStage } from './reveal-stage.ts';

interface LessonPanelProps {
  readonly lesson: Lesson;
  readonly player: Player;
  /** From 0. */
  readonly firstStep: number;
  /** The player shows the student's own run, which stays until the lesson moves. Read once, like `firstStep`. */
  readonly isResumed: boolean;
  /** Receives the `firstStep` that opens the lesson where it is now. */
  readonly onStep: (step: number) => void;
  /** Receives the parts of the drawing that the current step shows. */
  readonly onNotation: (notation: Notation) => void;
  /** Null in a frame: the page around it says what comes next. */
  readonly onEnd: (() => void) | null;
  /** The student has played the last step. */
  readonly onFinish: (lesson: Lesson) => void;
  /** What follows this lesson; null after the last topic, and in a frame. */
  readonly next: { readonly title: string; readonly open: () => void } | null;
  /** Goes back from the start of this lesson to the previous one; null if there is none. */
  readonly onPrevious: (() => void) | null;
  /** Shown after the last step, beside the button that leads on. */
  readonly offer: ReactNode;
  /** Shown after the buttons. */
  readonly children: ReactNode;
}

/** A command stays in one line. */
const whole = (text: string): string => text.replaceAll(' = ', '\u00A0=\u00A0');

const forward = { introduced: 'Show me', playing: 'Skip to the end', shown: 'Continue' } as const;

export function LessonPanel(props: LessonPanelProps): ReactElement | null {
  const { lesson, player, firstStep, onStep, onNotation, onEnd, onFinish, next, onPrevious, children } = props;
  const hasAllControls = useContext(ControlsContext).has('rest');
  const [lessonPlayer] = useState(() => new LessonPlayer(lesson, player, firstStep, props.isResumed));
  const { place, answers } = useSyncExternalStore(lessonPlayer.subscribe, () => lessonPlayer.state);
  useEffect(() => lessonPlayer.start(), [lessonPlayer]);
  useEffect(() => controlBy(lessonPlayer), [lessonPlayer]);
  const isShown = place.phase === 'shown';
  useLayoutEffect(() => {
    onNotation(notationAt(lesson, place.step, isShown));
  }, [onNotation, lesson, place.step, isShown]);
  const isOver = isShown && place.step === lesson.steps.length - 1;
  const addressedStep = isOver ? lesson.steps.length : place.step;
  const isFramed = onEnd === null;
  useEffect(() => {
    onStep(addressedStep);
    if (!isFramed) setBookmark(lesson, addressedStep);
  }, [onStep, lesson, addressedStep, isFramed]);
  // Going back from the next lesson opens this one at its end, which does not finish it.
  const [firstPlace] = useState(place);
  const isFinished = isOver && place !== firstPlace;
  useEffect(() => {
    if (isFinished) onFinish(lesson);
  }, [isFinished, lesson, onFinish]);
  useEffect(() => {
    if (place.phase === 'playing') revealStage();
  }, [place.phase]);
  const panel = useRef<HTMLElement>(null);
  // A step is read from its start, wherever the one before has scrolled to.
  useEffect(() => {
    panel.current?.scrollTo(0, 0);
  }, [place.step]);
  const isAnswered = place.phase === 'introduced' && answers.has(place.step);
  useEffect(() => {
    if (panel.current === null || !(isShown || isAnswered)) return undefined;
    return keepEndInView(panel.current);
  }, [isShown, isAnswered, place.step]);

  const step = lesson.steps[place.step];
  if (step === undefined) return null;
  const { ask } = step;
  const answer = answers.get(place.step) ?? null;
  const canGoBack = place.step > 0 || place.phase !== 'introduced' || onPrevious !== null;
  return (
    <section ref={panel} className="panel lesson" aria-label="Lesson">
      <h2>
        {lesson.title}{' '}
        <small>
          {place.step + 1} of {lesson.steps.length} · <SourceLink source={lesson.source} />
        </small>
      </h2>
      <p aria-live="polite">{whole(step.say)}</p>
      {ask !== undefined && (
        <Question
          key={place.step}
          ask={ask}
          answer={answer}
          phase={place.phase}
          onAnswer={(chosen) => {
            lessonPlayer.answer(chosen);
          }}
        />
      )}
      <div className="button-row">
        {canGoBack && (
          <Button
            aria-label="Back"
            onPress={() => {
              if (!lessonPlayer.back()) onPrevious?.();
            }}
          >
            ←
          </Button>
        )}
        {!isOver && (
          <Button
            key={place.phase}
            className="primary"
            // A visitor thinks first. A lecturer goes on with the keyboard.
            isDisabled={place.phase === 'introduced' && ask !== undefined && answer === null}
            autoFocus={isShown}
            onPress={() => {
              lessonPlayer.next();
            }}
          >
            {forward[place.phase]}
          </Button>
        )}
        {isOver && next !== null && (
          <Button className="primary" autoFocus onPress={next.open}>
            Next: {next.title}
          </Button>
        )}
        {isOver && props.offer}
        {onEnd !== null && (hasAllControls || (isOver && next === null)) && (
          <Button onPress={onEnd}>End the lesson</Button>
        )}
        {children}
      </div>
    </section>
  );
}

interface QuestionProps {
  readonly ask: Prediction;
  /** The place of the one that was chosen. */
  readonly answer: number | null;
  readonly phase: 'introduced' | 'playing' | 'shown';
  readonly onAnswer: (answer: number) => void;
}

function Question({ ask, answer, phase, onAnswer }: QuestionProps): ReactElement {
  const verdictOf = (i: number): string => {
    if (phase !== 'shown') return '';
    return i === ask.right ? 'right' : i === answer ? 'wrong' : '';
  };
  return (
    <>
      <fieldset className="prediction" disabled={phase !== 'introduced'}>
        <legend>{whole(ask.question)}</legend>
        {ask.answers.map(
          (text, i) =>
            // The reason takes the place of answers that neither the run nor the visitor has given.
            (phase !== 'shown' || verdictOf(i) !== '') && (
              <label key={text} className={`answer ${verdictOf(i)}`}>
                <input
                  type="radio"
                  name="answer"
                  checked={answer === i}
                  onChange={() => {
                    onAnswer(i);
                  }}
                />
                {whole(text)}
              </label>
            ),
        )}
      </fieldset>
      {phase === 'shown' && (
        <p className="because" role="status">
          {answer !== null && <strong>{answer === ask.right ? 'Correct.' : 'Not quite.'}</strong>} {whole(ask.because)}
        </p>
      )}
    </>
  );
}
