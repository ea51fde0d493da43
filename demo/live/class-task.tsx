/**
 * Shows a class task. The page that set the task displays a large completion count; every other page opens the task in
 * its own lab.
 */
import { memo, type NamedExoticComponent, type ReactElement, type ReactNode, useEffect, useState } from 'react';
import { Button, Menu, MenuItem, MenuTrigger, Popover } from 'react-aria-components';
import { tabStorage } from '../shared/page-storage.ts';
import { tasks } from '../tasks/all.ts';
import type { Task } from '../tasks/task.ts';
import { inMs, keepDoing } from '../view/pace.ts';
import type { ClassMember } from './class-member.ts';
import { countDone, countOf, isOwnTask, progressIn, setTask, taskIn } from './class-tasks.ts';
import type { DemoGroup } from './class-presence.ts';
import type { Table } from './machine.ts';
import { useTable } from './use-group.ts';
import './class-task.css';

/** What this tab remembers over a reload: which tasks it has done. */
const memory = {
  has: (group: DemoGroup, what: string): boolean => tabStorage.getItem(`flotilla class ${group.id} ${what}`) !== null,
  keep: (group: DemoGroup, what: string): void => tabStorage.setItem(`flotilla class ${group.id} ${what}`, 'yes'),
};

interface ClassTaskProps {
  readonly member: ClassMember;
  /** The class itself. */
  readonly children: ReactNode;
}

const taskOf = (table: Table): Task | undefined => tasks.find(({ id }) => id === taskIn(table));

export function ClassTask({ member, children }: ClassTaskProps): ReactElement {
  const { group } = member;
  const table = useTable(group);
  const task = taskOf(table);
  if (task === undefined || isOwnTask(table, group)) {
    return (
      <>
        <Score group={group} />
        {children}
      </>
    );
  }
  return (
    <OwnLab key={task.id} task={task} member={member}>
      {children}
    </OwnLab>
  );
}

/** In a large class, somebody's presence changes all the time. */
const refreshEveryMs = 500;

/** For the projector: how many have done the task, if one is set. */
export const Score: NamedExoticComponent<{ readonly group: DemoGroup }> = memo(function Score({ group }) {
  const table = useTable(group);
  const task = taskOf(table);
  const [present, setPresent] = useState(group.presence.all);
  useEffect(
    () =>
      keepDoing(() => {
        setPresent(group.presence.all);
      }, inMs(refreshEveryMs)),
    [group],
  );
  if (task === undefined) return null;
  const { done, of, names } = progressIn(table, present, task.id);
  return (
    <section className="class-score" aria-label="Class task">
      <p className="count" role="status">
        <strong>{done}</strong> of {of}
      </p>
      <div>
        <h2>{task.title}</h2>
        <p>{task.aim}</p>
        {names.length > 0 && (
          <p className="names">
            Well done, <bdi>{new Intl.ListFormat('en').format(names)}</bdi>!
          </p>
        )}
      </div>
    </section>
  );
});

function OwnLab({ task, member, children }: ClassTaskProps & { readonly task: Task }): ReactElement {
  const { group } = member;
  const count = countOf(useTable(group), task.id);
  const [isDone, setIsDone] = useState(() => memory.has(group, task.id));
  const [isOpen, setIsOpen] = useState(!isDone);
  const others = count - Number(isDone);
  useEffect(() => {
    member.plays({ id: task.id, isDone });
    return () => {
      member.plays(undefined);
    };
  }, [member, task, isDone]);
  useEffect(() => {
    const hear = ({ origin, data }: MessageEvent<{ flotilla?: unknown; task?: unknown } | null>): void => {
      if (origin !== location.origin || data?.flotilla !== 'done' || data.task !== task.id) return;
      if (memory.has(group, task.id)) return;
      memory.keep(group, task.id);
      countDone(group, task.id);
      setIsDone(true);
    };
    addEventListener('message', hear);
    return () => {
      removeEventListener('message', hear);
    };
  }, [group, task]);
  return (
    <>
      <div className="class-task">
        <span>
          {isDone ? 'Finished by you' : 'Task for the class'}
          {others > 0 && (isDone ? ` and ${others} more` : `, finished by ${others}`)}
        </span>
        <Button
          className={isOpen ? '' : 'primary'}
          onPress={() => {
            setIsOpen(!isOpen);
          }}
        >
          {isOpen ? 'See the class' : task.title}
        </Button>
      </div>
      {isOpen ? <iframe className="own-lab" title={task.title} src={`../lab/?embed=1#task=${task.id}`} /> : children}
    </>
  );
}

/** Sets a task for all pages of the class. */
export function TaskMenu({ group }: { readonly group: DemoGroup | null }): ReactElement {
  const id = taskIn(useTable(group));
  return (
    <MenuTrigger>
      <Button isDisabled={group === null}>Set a task</Button>
      <Popover className="popover">
        <Menu
          className="menu"
          onAction={(key) => {
            // After a timeout, the command is still retried. The page shows the task once it is committed.
            if (group !== null) setTask(group, key === 'none' ? null : String(key)).catch(() => undefined);
          }}
        >
          {tasks.map(({ id: each, title, aim }) => (
            <MenuItem key={each} id={each} className="menu-item" textValue={title}>
              <strong>{title}</strong> <small>{aim}</small>
            </MenuItem>
          ))}
          {id !== null && (
            <MenuItem id="none" className="menu-item">
              End the task
            </MenuItem>
          )}
        </Menu>
      </Popover>
    </MenuTrigger>
  );
}
