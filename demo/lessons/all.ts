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
import { figure2, figure6, figure7, figure8, figure8Broken, figure10, figure11 } from './paper-figures.ts';

export interface LessonGroup {
  readonly title: string;
  readonly lessons: readonly Lesson[];
}

/** What "Learn" leads through, in the order of the paper's sections. It ends at "Check your own Raft". */
export const course: readonly Lesson[] = [
  basics,
  election,
  replication,
  partition,
  figure7,
  restriction,
  figure8,
  jointConsensus,
  snapshots,
  reads,
];

export const furtherTopics: readonly LessonGroup[] = [
  {
    title: 'Further topics from the paper',
    lessons: [splitVote, disks, figure2, figure6, figure8Broken, figure10, figure11],
  },
  { title: 'Further topics beyond the paper', lessons: [preVote, checkQuorum, exactlyOnce, transfer, sleepingTabs] },
];

const furtherLessons = furtherTopics.flatMap((group) => group.lessons);

export const lessons: readonly Lesson[] = [...course, ...furtherLessons];

/** Returns the lessons before and after one. The course and the further topics are separate sequences. */
export function neighboursOf(lesson: Lesson): Readonly<Record<'previous' | 'next', Lesson | undefined>> {
  const sequence = course.includes(lesson) ? course : furtherLessons;
  const place = sequence.indexOf(lesson);
  return { previous: sequence[place - 1], next: sequence[place + 1] };
}

/** Returns the lesson that "Learn" opens: the first that is not finished, or else the first of all. */
export const lessonToResume = (finished: ReadonlySet<string>): Lesson =>
  course.find(({ id }) => !finished.has(id)) ?? basics;
