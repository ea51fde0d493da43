/** The link from a violation to the step that teaches its rule. */
import type { ReactElement } from 'react';
import { lessons } from './all.ts';
import type { CoursePlace } from './taught-rules.ts';

/** Opens a new tab, because a trace from a file and a run from a search have no address to go back to. */
export function LessonLink({ place }: { readonly place: CoursePlace | undefined }): ReactElement | null {
  const lesson = lessons.find(({ id }) => id === place?.lesson);
  if (place === undefined || lesson === undefined) return null;
  return (
    <a className="lesson-link" href={`./#lesson=${lesson.id}&step=${place.step}`} target="_blank">
      {`Lesson: ${lesson.title}`}
    </a>
  );
}
