/** The menu of all lessons, and the student's progress through the course. */
import type { ReactElement } from 'react';
import { Button, Header, Menu, MenuItem, MenuSection, MenuTrigger, Popover } from 'react-aria-components';
import { course, furtherTopics } from './all.ts';
import type { Lesson } from './lesson.ts';
import './course.css';

interface LessonMenuProps {
  /** The open lesson. */
  readonly lesson: Lesson | null;
  /** The ids of the finished lessons. */
  readonly finished: ReadonlySet<string>;
  readonly onLesson: (lesson: Lesson) => void;
}

export function LessonMenu({ lesson, finished, onLesson }: LessonMenuProps): ReactElement {
  const itemOf = (one: Lesson, number = ''): ReactElement => (
    <MenuItem
      key={one.id}
      className="menu-item"
      textValue={one.title}
      onAction={() => {
        onLesson(one);
      }}
    >
      <strong>
        {number}
        {one.title}
        {finished.has(one.id) && ' ✓'}
      </strong>{' '}
      <small>{one.about}</small>
    </MenuItem>
  );
  return (
    <>
      <MenuTrigger>
        <Button className={lesson === null ? 'primary' : ''}>Lessons</Button>
        <Popover className="popover">
          <Menu className="menu">
            <MenuSection>
              <Header className="menu-heading">The course</Header>
              {course.map((one, i) => itemOf(one, `${i + 1}. `))}
              <MenuItem className="menu-item" href="#check" textValue="Check your own Raft">
                <strong>Check your own Raft</strong> <small>Does your implementation keep these rules?</small>
              </MenuItem>
            </MenuSection>
            {furtherTopics.map(({ title, lessons }) => (
              <MenuSection key={title}>
                <Header className="menu-heading">{title}</Header>
                {lessons.map((one) => itemOf(one))}
              </MenuSection>
            ))}
            <MenuItem className="menu-item" href="../lecture/" textValue="Lecture">
              <strong>Lecture</strong>{' '}
              <small>Raft in 45 minutes, with clicker support and tasks for students’ phones</small>
            </MenuItem>
          </Menu>
        </Popover>
      </MenuTrigger>
      {lesson !== null && <CourseProgress lesson={lesson} finished={finished} />}
    </>
  );
}

function CourseProgress({ lesson, finished }: Pick<LessonMenuProps, 'finished'> & { lesson: Lesson }): ReactElement {
  if (!course.includes(lesson)) return <p className="course-progress">Further topic</p>;
  const count = course.filter(({ id }) => finished.has(id)).length;
  return (
    <p className="course-progress">
      Lesson {course.indexOf(lesson) + 1} of {course.length}
      <span role="img" aria-label={`${count} of ${course.length} lessons finished`}>
        {course.map((one) => (
          <span key={one.id} title={one.title} data-finished={finished.has(one.id)} data-open={one === lesson} />
        ))}
      </span>
    </p>
  );
}
