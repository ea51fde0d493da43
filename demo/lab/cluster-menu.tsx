/** The menu for the whole cluster: lessons, the trace checker, a new cluster, partitions, and the link to this run. */
import { type ReactElement, type ReactNode, useContext, useRef, useState } from 'react';
import { Button, Dialog, DialogTrigger, Menu, MenuItem, MenuTrigger, Popover } from 'react-aria-components';
import type { ClusterSetup } from '../../toolkit/simulation/cluster-actions.ts';
import type { Task } from '../tasks/task.ts';
import { TaskMenu } from '../tasks/task-menu.tsx';
import { ControlsContext } from '../view/offered-controls.ts';
import type { Selection } from '../view/ring.tsx';
import { addressOf } from './address.ts';
import { CopyLink } from './copy-link.tsx';
import { linkTo } from './trace-link.ts';
import { PartitionMenu } from './partition-menu.tsx';
import type { Player } from './player.ts';
import { RemoteControl } from './remote-control.tsx';
import { RuleBreaker } from './rule-breaker.tsx';
import { showsTaughtRun } from './step-control.ts';
import { TraceCheck } from './trace-check.tsx';
import { useFrame } from './use-frame.ts';

export interface ClusterMenuProps {
  readonly player: Player;
  /** The first menu: that of the lessons, or of the tasks while one is open. */
  readonly children: ReactNode;
  readonly onTask: (task: Task) => void;
  /** A trace has replaced the cluster. */
  readonly onTrace: () => void;
  readonly selection: Selection;
  /** A lesson or a task is open. */
  readonly isTaught: boolean;
  readonly onHelp: () => void;
  readonly onProblem: (problem: string | null) => void;
  /** A key was pressed on the remote. */
  readonly onKey: (key: string) => void;
}

export function ClusterMenu(props: ClusterMenuProps): ReactElement {
  const { player, children, onTask, onTrace, selection, isTaught, onHelp, onProblem, onKey } = props;
  const controls = useContext(ControlsContext);
  const hasAll = controls.has('rest');
  const file = useRef<HTMLInputElement>(null);
  const [isRemoteShown, setIsRemoteShown] = useState(false);
  return (
    <div className="cluster-menu" role="toolbar" aria-label="Cluster">
      {children}
      {hasAll && <TaskMenu onTask={onTask} />}
      {/* Always mounted, since it also opens the files that are dropped on the page. */}
      <div hidden={!hasAll}>
        <TraceCheck player={player} onProblem={onProblem} onOpen={onTrace} input={file} />
      </div>
      {hasAll && (
        <DialogTrigger>
          <Button>Cluster</Button>
          <Popover className="popover">
            <ClusterChoice player={player} />
          </Popover>
        </DialogTrigger>
      )}
      {controls.has('partition') && <PartitionMenu player={player} />}
      {controls.has('rules') && <RuleBreaker player={player} />}
      {hasAll && (
        <>
          <Share player={player} selection={selection} isTaught={isTaught} />
          <MenuTrigger>
            <Button className="last">More</Button>
            <Popover className="popover">
              <Menu className="menu">
                <MenuItem className="menu-item" onAction={() => file.current?.click()}>
                  Open a trace
                </MenuItem>
                <MenuItem
                  className="menu-item"
                  onAction={() => {
                    setIsRemoteShown(true);
                  }}
                >
                  Remote control
                </MenuItem>
              </Menu>
            </Popover>
          </MenuTrigger>
          <Button aria-label="How to read this page" onPress={onHelp}>
            ?
          </Button>
        </>
      )}
      <RemoteControl press={onKey} isShown={isRemoteShown} onShow={setIsRemoteShown} />
    </div>
  );
}

function ClusterChoice({ player }: { readonly player: Player }): ReactElement {
  const { setup } = useFrame(player, ({ run }) => run);
  const begin = (changes: Partial<ClusterSetup>): void => {
    void player.begin({ ...setup, logs: [], ...changes }).then(() => {
      player.play();
    });
  };
  return (
    <Dialog className="cluster-choice" aria-label="Cluster">
      {({ close }) => (
        <>
          <label>
            Members{' '}
            <select
              value={setup.members}
              onChange={(event) => {
                begin({ members: Number(event.target.value) });
              }}
            >
              {Array.from({ length: 9 }, (_, i) => (
                <option key={i}>{i + 1}</option>
              ))}
            </select>
          </label>
          <label title="Figure 2 only: no Pre-Vote, a leader steps down only when it sees a higher term, and commands are not retried">
            <input
              type="checkbox"
              checked={setup.asInThePaper === true}
              onChange={(event) => {
                begin({ asInThePaper: event.target.checked });
              }}
            />{' '}
            As in the paper
          </label>
          <Button
            onPress={() => {
              close();
              begin({ seed: crypto.getRandomValues(new Uint32Array(1))[0] ?? 1, broken: null });
            }}
          >
            New cluster
          </Button>
          <Button
            onPress={() => {
              close();
              void player.act({ kind: 'add' });
            }}
          >
            Add a member
          </Button>
        </>
      )}
    </Dialog>
  );
}

/** Puts what is on the screen into the address, and copies it. */
function Share({
  player,
  selection,
  isTaught,
}: Pick<ClusterMenuProps, 'player' | 'selection' | 'isTaught'>): ReactElement {
  const address = async (): Promise<string> => {
    const { frame } = player;
    // A lesson has its own address, unless the visitor has acted, broken a rule or started another cluster.
    if (isTaught && showsTaughtRun() === true) return location.hash;
    return (await addressOf(frame, selection)) ?? linkTo(player.recording, frame.time);
  };
  return <CopyLink player={player} label="Copy a link" address={address} />;
}
