/** All lessons, in the order in which they build on each other. */
import { basics } from './basics.ts';
import {
  disks,
  election,
  jointConsensus,
  partition,
  reads,
  replication,
  restriction,
  snapshots,
  splitVote,
} from './first-lessons.ts';
import { checkQuorum, exactlyOnce, preVote, sleepingTabs, transfer } from './further-lessons.ts';
import type { Lesson } from './lesson.ts';
import { paperFigures } from './paper-figures.ts';

/** As the menu shows them. */
export const lessonGroups: readonly { readonly title: string; readonly lessons: readonly Lesson[] }[] = [
  {
    title: 'Raft, step by step',
    lessons: [
      basics,
      election,
      splitVote,
      replication,
      partition,
      restriction,
      disks,
      snapshots,
      jointConsensus,
      reads,
      preVote,
      checkQuorum,
      exactlyOnce,
      transfer,
      sleepingTabs,
    ],
  },
  { title: 'Figures from the paper', lessons: paperFigures },
];

export const lessons: readonly Lesson[] = lessonGroups.flatMap((group) => group.lessons);
