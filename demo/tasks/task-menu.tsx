/** All tasks, with a mark on those that were done in this browser. */
import type { ReactElement } from 'react';
import { Button, Menu, MenuItem, MenuTrigger, Popover } from 'react-aria-components';
import { finishedTasks } from '../lab/finished.ts';
import { tasks } from './all.ts';
import type { Task } from './task.ts';

interface TaskMenuProps {
  readonly label?: string;
  readonly onTask: (task: Task) => void;
}

export function TaskMenu({ label = 'Tasks', onTask }: TaskMenuProps): ReactElement {
  return (
    <MenuTrigger>
      <Button>{label}</Button>
      <Popover className="popover">
        <TaskList onTask={onTask} />
      </Popover>
    </MenuTrigger>
  );
}

/** Recreated whenever the menu opens, so that the marks are current. */
function TaskList({ onTask }: Pick<TaskMenuProps, 'onTask'>): ReactElement {
  const done = finishedTasks.read();
  return (
    <Menu
      className="menu"
      onAction={(key) => {
        const task = tasks.find(({ id }) => id === key);
        if (task !== undefined) onTask(task);
      }}
    >
      {tasks.map(({ id, title, aim }) => (
        <MenuItem key={id} id={id} className="menu-item" textValue={title}>
          <strong>
            {title}
            {done.has(id) && ' ✓'}
          </strong>{' '}
          <small>{aim}</small>
        </MenuItem>
      ))}
    </Menu>
  );
}
