/** The teacher's menu: the invite for students, and one-off actions. */
import { formatRecord } from 'flotilla/devtools';
import { memo, type NamedExoticComponent, type ReactElement, useState } from 'react';
import {
  Button,
  Dialog,
  DialogTrigger,
  Heading,
  Menu,
  MenuItem,
  MenuTrigger,
  Modal,
  Popover,
} from 'react-aria-components';
import { LinkCode, useLinkForOthers } from '../shared/link-code.tsx';
import { TaskMenu } from './class-task.tsx';
import { forOthers } from './classmates.ts';
import type { Classroom } from './classroom.ts';
import { type DemoGroup, demoSession } from './session.ts';

interface ClassMenuProps {
  readonly group: DemoGroup;
  readonly classroom: Classroom;
}

export const ClassMenu: NamedExoticComponent<ClassMenuProps> = memo(function ClassMenu({ group, classroom }) {
  const deeds: Readonly<Record<string, () => void>> = {
    'Open another tab': () => window.open(location.href, '_blank'),
    'Save the run': () => saveRun(classroom),
    'Leave the class': () => void demoSession.leave(group),
  };
  return (
    <div className="cluster-menu" role="toolbar" aria-label="Class">
      <DialogTrigger>
        <Button className="primary">Invite</Button>
        <Modal className="modal" isDismissable>
          <Dialog className="dialog invite">
            {({ close }) => (
              <>
                <Heading slot="title">Join this class</Heading>
                <ClassLink />
                <Button className="primary" autoFocus onPress={close}>
                  Close
                </Button>
              </>
            )}
          </Dialog>
        </Modal>
      </DialogTrigger>
      <TaskMenu group={group} />
      <MenuTrigger>
        <Button>More</Button>
        <Popover className="popover">
          <Menu className="menu" onAction={(key) => deeds[key]?.()}>
            {Object.keys(deeds).map((name) => (
              <MenuItem key={name} id={name} className="menu-item">
                {name}
              </MenuItem>
            ))}
          </Menu>
        </Popover>
      </MenuTrigger>
    </div>
  );
});

function ClassLink(): ReactElement {
  const address = useLinkForOthers(location.href);
  const [copied, setCopied] = useState('Copy the link');
  if (address === null) return <p role="status">One moment…</p>;
  const copy = async (): Promise<void> => {
    try {
      await navigator.clipboard.writeText(address);
      setCopied('Copied');
    } catch {
      setCopied('Select the link and copy it');
    }
  };
  return (
    <>
      <LinkCode address={address} title="Link to this class" isClass />
      <p>Scan the code with a phone, or open the link. All devices must be on the same network.</p>
      <Button onPress={() => void copy()}>{copied}</Button>{' '}
    </>
  );
}

/** As a file that the lab opens. */
function saveRun({ recording }: Classroom): void {
  const lines = recording.records.map((record, i) => `${forOthers(formatRecord(record, i + 1))}\n`);
  const link = document.createElement('a');
  link.href = URL.createObjectURL(new Blob(lines, { type: 'application/jsonl' }));
  link.download = 'class.jsonl';
  link.click();
  URL.revokeObjectURL(link.href);
}
