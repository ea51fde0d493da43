/** The teacher's menu: ways to add members, tasks, and one-off actions. */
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
import { formatRecord } from '../../toolkit/trace/records.ts';
import type { FrameCluster } from '../cluster/frame-cluster.ts';
import { usePhonesCanJoin } from '../cluster/use-phones.ts';
import { LinkCode, useLinkForOthers } from '../shared/link-code.tsx';
import type { ClassMember } from './class-member.ts';
import { TaskMenu } from './class-task.tsx';
import { type DemoGroup, forOthers } from './class-presence.ts';
import type { Classroom } from './classroom.ts';
import { demoSession } from './session.ts';

interface ClassMenuProps {
  readonly group: DemoGroup | null;
  readonly classroom: Classroom | null;
  /** The page's own cluster, if it has one. */
  readonly cluster?: FrameCluster<ClassMember>;
  readonly askToStartOver?: () => void;
  readonly canAdd?: boolean;
  readonly lacksWebRtc?: boolean;
}

export const ClassMenu: NamedExoticComponent<ClassMenuProps> = memo(function ClassMenu(props) {
  const { group, classroom, cluster, askToStartOver, canAdd = false, lacksWebRtc = false } = props;
  const hasAccess = usePhonesCanJoin(group?.invite ?? null);
  const canPhonesJoin = hasAccess === true && !lacksWebRtc;
  const actions: Readonly<Record<string, () => void>> = {
    'Save the run': () => classroom && saveRun(classroom),
    ...(askToStartOver ? { 'Start over': askToStartOver } : { 'Leave the class': demoSession.leave }),
  };
  return (
    <div className="cluster-menu" role="toolbar" aria-label="Class">
      {cluster && (
        <Button isDisabled={!canAdd} onPress={() => cluster.add()}>
          Add a member
        </Button>
      )}
      {/* Without an opener, the tab gets no copy of this one's `sessionStorage`, and so does not wait for its slot. */}
      <Button
        className={hasAccess === null || canPhonesJoin ? '' : 'primary'}
        isDisabled={group === null}
        onPress={() => window.open(location.href, '_blank', 'noopener')}
      >
        Add a tab
      </Button>
      <DialogTrigger>
        <Button className={canPhonesJoin ? 'primary' : ''} isDisabled={group === null || hasAccess === null}>
          {hasAccess === null ? 'Phones…' : canPhonesJoin ? 'Invite a phone' : 'Why no phones?'}
        </Button>
        <Modal className="modal" isDismissable>
          <Dialog className="dialog invite">
            {({ close }) => (
              <>
                <Heading slot="title">Join this class</Heading>
                <ClassLink lacksWebRtc={lacksWebRtc} offersVotes={cluster !== undefined} />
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
          <Menu className="menu" onAction={(key) => actions[key]?.()}>
            {Object.keys(actions).map((name) => (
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

interface ClassLinkProps {
  readonly lacksWebRtc: boolean;
  readonly offersVotes: boolean;
}

function ClassLink({ lacksWebRtc, offersVotes }: ClassLinkProps): ReactElement {
  const found = useLinkForOthers(location.href);
  const [mayVote, setMayVote] = useState(false);
  const [copied, setCopied] = useState('Copy the link');
  if (found === null) return <p role="status">One moment…</p>;
  const link = new URL(found);
  if (mayVote) link.searchParams.set('voters', 'all');
  else if (link.searchParams.has('voters')) link.searchParams.delete('voters');
  const address = link.href;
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
      <LinkCode address={address} title="Link to this class" lacksWebRtc={lacksWebRtc} isClass />
      {offersVotes && (
        <label className="phone-votes">
          <input
            type="checkbox"
            checked={mayVote}
            onChange={({ target }) => {
              setMayVote(target.checked);
              setCopied('Copy the link');
            }}
          />
          <span>
            Let phones vote{' '}
            <small>
              Those that use this code or link may become voters. A majority of the voters must then stay awake.
            </small>
          </span>
        </label>
      )}
      <Button onPress={() => void copy()}>{copied}</Button>{' '}
    </>
  );
}

/** As a file that the lab opens. */
function saveRun({ cluster: { recording } }: Classroom): void {
  const lines = recording.records.map((record, i) => `${forOthers(formatRecord(record, i + 1))}\n`);
  const link = document.createElement('a');
  link.href = URL.createObjectURL(new Blob(lines, { type: 'application/jsonl' }));
  link.download = 'class.jsonl';
  link.click();
  URL.revokeObjectURL(link.href);
}
