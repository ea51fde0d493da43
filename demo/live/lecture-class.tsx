/**
 * The class of a lecture: the page of the lecture keeps it open, sets its tasks, and counts who is there. Phones join
 * it as any other class.
 */
import { createGroup, type GroupId, openGroup, RaftError } from 'flotilla';
import { LinkCode } from '../shared/link-code.tsx';
import { linkForOthers, signalingHere, signalingOf } from '../shared/signaling.ts';
import { canStore } from '../shared/start-problem.ts';
import { createTranslatableRoot } from '../shared/translatable-root.ts';
import { ClassMember } from './class-member.ts';
import { type ClassProgress, isOwnTask, progressIn, setTask, taskIn } from './class-tasks.ts';
import { tabOptions, type DemoGroup, classOptions } from './class-presence.ts';

export interface LectureClass {
  /** For `openClass`, after a reload. */
  readonly id: string;
  /** Where phones join. */
  readonly address: string;
  /** How many are there, without this page. */
  readonly joined: number;
  /** Of the task that is set; null without one. */
  readonly progress: ClassProgress | null;
  /** Sets a task for all; null ends it. A student who sets another one does not get through with it. */
  set(task: string | null): Promise<void>;
  /** Calls back when any of this has changed, until the returned function is called. */
  onChange(listener: () => void): () => void;
  close(): void;
}

/** The projector alone votes: a class puts its phones away all at once, and no majority of them would be left. */
const options = { ...classOptions, ...tabOptions, autopilot: { voters: 1 } };

async function open(id: string | undefined): Promise<DemoGroup> {
  // Such a class ends with a reload, and the phones then need the new code.
  if (!canStore()) return createGroup({ ...options, ...signalingHere(), storage: 'memory' });
  const create = (): Promise<DemoGroup> => createGroup({ ...options, ...signalingHere() });
  if (id === undefined) return create();
  try {
    const group = await openGroup({ ...options, id: id as GroupId });
    // A class keeps its signaling address, so a server that was supplied later needs a new class.
    const { signaling } = signalingHere();
    if (signaling === undefined || signaling === signalingOf(group.invite)) return group;
    group.close();
    return await create();
  } catch (error) {
    if (error instanceof RaftError && error.code === 'NO_SUCH_GROUP') return create();
    throw error;
  }
}

/** @param id of a class that this tab has opened before; without it, or when it is gone, a new one begins */
export async function openClass(id?: string): Promise<LectureClass> {
  const group = await open(id);
  new ClassMember(group, { name: 'Projector', namedAt: 0 });
  let wanted = taskIn(group.state);
  let isSetting = false;
  const isSet = (): boolean => taskIn(group.state) === wanted && (wanted === null || isOwnTask(group.state, group));
  const keepTask = async (): Promise<void> => {
    if (isSetting) return;
    isSetting = true;
    try {
      while (!isSet()) await setTask(group, wanted);
    } finally {
      isSetting = false;
    }
  };
  // What fails here fails at the next `set` as well, which says so.
  group.subscribe(() => void keepTask().catch(() => undefined));
  return {
    id: group.id,
    address: await linkForOthers(`../live/${group.invite}`),
    get joined() {
      return group.presence.others.length;
    },
    get progress() {
      return wanted === null ? null : progressIn(group.state, group.presence.all, wanted);
    },
    set(task) {
      wanted = task;
      return keepTask();
    },
    onChange(listener) {
      const stops = [group.subscribe(listener), group.presence.subscribe(listener)];
      return () => {
        for (const stop of stops) stop();
      };
    },
    close: () => group.close(),
  };
}

/** Draws the way into a class: the QR code, or the reason why phones cannot join. */
export function drawCode(element: Element, address: string): void {
  createTranslatableRoot(element).render(<LinkCode address={address} title="Link to this class" isClass />);
}
