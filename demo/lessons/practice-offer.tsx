/** The offer at the end of a lesson to try what it has taught: a task, or a rule to break. */
import { type ReactElement, useEffect } from 'react';
import { Button } from 'react-aria-components';
import { brokenRules } from '../lab/broken-rules.ts';
import type { Player } from '../lab/player.ts';
import { useRuleSearch } from '../lab/rule-breaker.tsx';
import { tasks } from '../tasks/all.ts';
import type { Task } from '../tasks/task.ts';
import type { Practice } from './lesson.ts';
import { revealStage } from './reveal-stage.ts';

interface PracticeOfferProps {
  readonly practice: Practice;
  readonly player: Player;
  readonly onTask: (task: Task) => void;
  /** Receives true when the student breaks the rule, and false when the lesson moves on. */
  readonly onBreaking: (isBreaking: boolean) => void;
}

export function PracticeOffer({ practice, player, onTask, onBreaking }: PracticeOfferProps): ReactElement | null {
  const { search, progress } = useRuleSearch(player);
  useEffect(() => {
    // After a reload, the run with the broken rule is there already.
    onBreaking(practice.kind === 'broken-rule' && player.frame.run.setup.broken === practice.mutant);
    return () => onBreaking(false);
  }, [onBreaking, player, practice]);
  if (practice.kind === 'task') {
    const task = tasks.find(({ id }) => id === practice.id);
    return task === undefined ? null : <Button onPress={() => onTask(task)}>{`Try it: ${task.title}`}</Button>;
  }
  const rule = brokenRules.find(({ mutant }) => mutant === practice.mutant);
  if (rule === undefined) return null;
  // The lesson stays open beside the run, so its own buttons lead on through the course.
  const breakRule = (): void => {
    onBreaking(true);
    search(rule.mutant);
    revealStage();
  };
  return (
    <>
      <Button className="wrapping" onPress={breakRule}>{`Break a rule: ${rule.description}`}</Button>
      {progress}
    </>
  );
}
