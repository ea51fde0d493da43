/** Remembers where the student was in the lessons, so that `lab/#learn` continues there. */
import { browserStorage } from '../shared/page-storage.ts';
import { course, lessons, lessonToResume } from './all.ts';
import type { Lesson } from './lesson.ts';

const storageKey = 'flotilla lesson bookmark';

/** @param step from 0; the number of steps at the lesson's end */
export function setBookmark({ id }: Lesson, step: number): void {
  browserStorage.setItem(storageKey, `${id} ${step}`);
}

/** Returns the address of the bookmarked step. After a lesson's end, it is that of the next unfinished lesson. */
export function addressToResume(finished: ReadonlySet<string>): string {
  const [id, step] = browserStorage.getItem(storageKey)?.split(' ') ?? [];
  const last = lessons.find((lesson) => lesson.id === id);
  if (last !== undefined && Number(step) < last.steps.length) return `#lesson=${id}&step=${Number(step) + 1}`;
  const later = course.slice(course.findIndex((lesson) => lesson === last) + 1);
  const next = later.find((lesson) => !finished.has(lesson.id)) ?? lessonToResume(finished);
  return `#lesson=${next.id}`;
}
