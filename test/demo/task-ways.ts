/** Scripted attempts at the visualizer's tasks: correct solutions, and near misses that must not count. */
import type { NodeId } from 'flotilla';
import { expect } from 'vitest';
import { Attempt, firstAct, type Task } from '../../demo/tasks/task.ts';
import { leaderOf } from '../../demo/view/timeline.ts';
import { type ClusterAction, readSetup } from '../../toolkit/simulation/cluster-actions.ts';
import { type ClusterRun, SimulatedCluster } from '../../toolkit/simulation/simulated-cluster.ts';
import type { MemberPicture, Picture } from '../../toolkit/trace/picture.ts';
import { Recording } from '../../toolkit/trace/recording.ts';

/** The timeout of every wait, in simulated milliseconds. */
const timeoutMs = 60_000;

type ScriptedAction = Exclude<
  Extract<ClusterAction, { readonly member: unknown }>['kind'],
  'write' | 'append' | 'read' | 'replace'
>;

/** Acts on the cluster of a task, as a student does with the lab. */
export class Student {
  readonly task: Task;
  #cluster: SimulatedCluster;
  #recording = new Recording();
  #written = 0;

  constructor(task: Task) {
    this.task = task;
    this.#cluster = SimulatedCluster.play({ setup: readSetup(task.setup), actions: task.before ?? [] }, task.from);
    this.#take();
  }

  #take(): void {
    this.#recording.add(this.#cluster.take(), this.#cluster.now);
  }

  get picture(): Picture {
    return this.#recording.pictureAt(this.#cluster.now);
  }

  /** What the student has done. */
  get actions(): readonly ClusterAction[] {
    return this.#cluster.run.actions.slice(this.task.before?.length).map(([, action]) => action);
  }

  get leader(): NodeId {
    const leader = leaderOf(this.picture);
    if (leader === null) throw new Error('nobody leads');
    return leader.id;
  }

  /** The running followers. */
  get followers(): readonly NodeId[] {
    const members = [...this.picture.members.values()];
    return members.filter(({ id, condition }) => condition === 'running' && id !== this.leader).map(({ id }) => id);
  }

  act(...actions: readonly ClusterAction[]): void {
    for (const action of actions) expect(this.#cluster.act(action)).toBeNull();
    this.#take();
  }

  to(kind: ScriptedAction, ...members: readonly (NodeId | undefined)[]): void {
    for (const member of members) this.act({ kind, member: member ?? this.leader });
  }

  write(member: NodeId = this.leader): void {
    this.act({ kind: 'write', member, key: 'x', value: String(++this.#written) });
  }

  cutOff(...side: readonly NodeId[]): void {
    this.act({ kind: 'part', side });
  }

  /** Cuts or heals the one-way links from each member of `from` to each member of `to`. */
  links(kind: 'cut' | 'heal', from: readonly NodeId[], to: readonly NodeId[]): void {
    for (const one of from) for (const other of to) if (one !== other) this.act({ kind, from: one, to: other });
  }

  wait(milliseconds: number): void {
    this.#cluster.passTo(this.#cluster.now + milliseconds);
    this.#take();
  }

  until(holds: (picture: Picture) => boolean): void {
    const end = this.#cluster.now + timeoutMs;
    while (!holds(this.picture)) {
      if (this.#cluster.now > end) throw new Error(`it does not happen: ${this.described}`);
      this.wait(50);
    }
  }

  /** Waits until there is a leader that satisfies `isIt`. */
  untilLedBy(isIt: (member: MemberPicture) => boolean): void {
    this.until((picture) => {
      const leader = leaderOf(picture);
      return leader !== null && isIt(leader);
    });
  }

  /** Rewinds to `moment`, and discards all later actions. */
  returnTo(moment: number): void {
    const { setup, actions } = this.#cluster.run;
    const run: ClusterRun = { setup, actions: actions.filter(([at]) => at <= moment) };
    this.#cluster = SimulatedCluster.play(run, moment);
    this.#recording = new Recording();
    this.#take();
  }

  get #attempt(): Attempt {
    return new Attempt(this.task, this.#recording, firstAct(this.task, this.#cluster.run.actions) ?? this.task.from);
  }

  get isDone(): boolean {
    return this.#attempt.doneBy(this.#cluster.now) !== null;
  }

  get described(): string {
    const goals = this.#attempt.goalsAt(this.#cluster.now);
    return goals.map(({ text, isDone }) => `${isDone ? '✓' : '✗'} ${text}`).join('; ');
  }
}

export type Way = (student: Student) => void;

interface Ways {
  readonly right: Readonly<Record<string, Way>>;
  readonly wrong: Readonly<Record<string, Way>>;
}

const id = (name: string): NodeId => name as NodeId;

/** The correct and incorrect attempts, by task id. */
export const ways: Readonly<Record<string, Ways>> = {
  'two-gone': {
    right: {
      'two followers crash': (student) => {
        student.to('crash', ...student.followers.slice(0, 2));
        student.write();
        student.wait(2000);
      },
      'the leader and a follower are closed, and the next leader commits': (student) => {
        const first = student.leader;
        student.to('leave', student.followers[0], first);
        student.untilLedBy(({ id: one }) => one !== first);
        student.write();
        student.wait(2000);
      },
    },
    wrong: {
      'two followers are partitioned but still running': (student) => {
        student.cutOff(...student.followers.slice(0, 2));
        student.write();
        student.wait(2000);
      },
      'the write commits before two followers crash': (student) => {
        student.write();
        student.wait(2000);
        student.to('crash', ...student.followers.slice(0, 2));
        student.wait(5000);
      },
      'three followers crash': (student) => {
        student.to('crash', ...student.followers.slice(0, 3));
        student.write();
        student.wait(10_000);
      },
    },
  },
  'two-leaders': {
    right: {
      'the leader is cut off': (student) => {
        const first = student.leader;
        student.cutOff(first);
        student.untilLedBy(({ id: one }) => one !== first);
      },
      'the old leader learns of the new term late': (student) => {
        const first = student.leader;
        const [second = first] = student.followers;
        for (const from of student.followers) student.act({ kind: 'slow', from, to: first, ms: 3000 });
        student.to('time-out', second);
        student.wait(2000);
      },
    },
    wrong: {
      'the leader is frozen, and learns of the new term as soon as it resumes': (student) => {
        const first = student.leader;
        student.to('freeze', first);
        student.untilLedBy(({ id: one }) => one !== first);
        student.wait(2000);
        student.to('wake', first);
        student.wait(2000);
      },
      'one leader replaces another without overlap': (student) => {
        const first = student.leader;
        student.to('time-out', student.followers[0]);
        student.untilLedBy(({ id: one }) => one !== first);
        student.wait(5000);
      },
      'the old leader has crashed': (student) => {
        student.to('crash', student.leader);
        student.untilLedBy(() => true);
        student.wait(5000);
      },
    },
  },
  'one-cut': {
    right: {
      'the cluster is split in half': (student) => {
        student.cutOff(student.leader, student.followers[0] ?? student.leader);
        student.write();
        student.wait(4000);
      },
      'the leader can send but not receive': (student) => {
        student.links('cut', student.followers, [student.leader]);
        student.write();
        student.wait(4000);
      },
    },
    wrong: {
      'the leader is isolated and the others keep a majority': (student) => {
        student.cutOff(student.leader);
        student.write();
        student.wait(4000);
      },
      'the cluster is split in half but nothing is written': (student) => {
        student.cutOff(student.leader, student.followers[0] ?? student.leader);
        student.wait(10_000);
      },
      'two followers crash': (student) => {
        student.to('crash', ...student.followers.slice(0, 2));
        student.write();
        student.wait(10_000);
      },
      'all links are cut': (student) => {
        for (const member of student.followers) student.cutOff(member);
        student.write();
        student.wait(4000);
      },
    },
  },
  'split-vote': {
    right: {
      'all followers stand for election': (student) => {
        student.to('time-out', ...student.followers);
        student.wait(8000);
      },
      'the leader crashes and two followers campaign at once': (student) => {
        const [one, other] = student.followers;
        student.to('crash', student.leader);
        student.to('time-out', one, other);
        student.wait(8000);
      },
    },
    wrong: {
      'a single candidate is isolated': (student) => {
        const [one = student.leader] = student.followers;
        student.cutOff(one);
        student.to('time-out', one);
        student.wait(20_000);
      },
      'one of two candidates wins': (student) => {
        const [one = student.leader, other] = student.followers;
        student.cutOff(one);
        student.to('time-out', one, other);
        student.wait(2000);
        student.act({ kind: 'heal-all' });
        student.wait(10_000);
      },
    },
  },
  behind: {
    right: {
      'the lagging member catches up and then campaigns': (student) => {
        student.act({ kind: 'heal-all' });
        student.until(({ members }) => members.get(id('S5'))?.commit === members.get(student.leader)?.commit);
        student.to('time-out', id('S5'));
        student.wait(2000);
      },
      'the lagging member catches up and receives a leadership transfer': (student) => {
        student.act({ kind: 'heal-all' });
        student.wait(4000);
        student.to('transfer', id('S5'));
        student.wait(3000);
      },
    },
    wrong: {
      'the lagging member campaigns while partitioned': (student) => {
        student.to('time-out', id('S5'));
        student.wait(20_000);
      },
      'the lagging member campaigns before it has caught up': (student) => {
        student.act({ kind: 'heal-all' });
        student.to('time-out', id('S5'));
        student.wait(1500);
      },
    },
  },
  'lost-entry': {
    right: {
      'the entry of an isolated leader is overwritten': (student) => {
        const first = student.leader;
        student.cutOff(first);
        student.write(first);
        student.untilLedBy(({ id: one }) => one !== first);
        student.write();
        student.wait(2000);
        expect(student.isDone).toBe(false);
        student.act({ kind: 'heal-all' });
        student.wait(3000);
      },
      'the leader crashes before it persists the entry': (student) => {
        const first = student.leader;
        student.write(first);
        student.to('crash', first);
        student.untilLedBy(({ id: one }) => one !== first);
        student.write();
        student.wait(2000);
      },
      'the leader loses its disk': (student) => {
        const first = student.leader;
        student.cutOff(first);
        student.write(first);
        student.wait(1000);
        student.to('wipe', first);
        student.untilLedBy(({ id: one }) => one !== first);
        student.write();
        student.wait(2000);
      },
    },
    wrong: {
      'the entry is committed': (student) => {
        const first = student.leader;
        student.write();
        student.wait(2000);
        student.to('crash', first);
        student.untilLedBy(({ id: one }) => one !== first);
        student.write();
        student.wait(3000);
      },
      'a crashed member still has the entry': (student) => {
        const first = student.leader;
        const [second = first] = student.followers;
        student.cutOff(first, second);
        student.write(first);
        student.wait(1000);
        student.to('crash', second);
        student.untilLedBy(({ id: one }) => one !== first);
        student.write();
        student.wait(2000);
        student.act({ kind: 'heal-all' });
        student.wait(5000);
      },
    },
  },
  'build-figure-8': {
    right: {
      'the steps of the paper are followed': (student) => {
        const s1 = id('S1');
        const s2 = id('S2');
        const s3 = id('S3');
        const s4 = id('S4');
        const s5 = id('S5');
        expect(student.leader).toBe(s1);
        student.cutOff(s1, s2);
        student.write(s1);
        student.wait(1000);
        student.to('crash', s1);
        student.to('time-out', s5);
        student.untilLedBy(({ id: one }) => one === s5);
        student.cutOff(s5);
        student.write(s5);
        student.wait(1000);
        student.to('crash', s5);
        student.to('start', s1);
        student.links('heal', [s3], [s1, s2, s4, s5]);
        student.links('heal', [s1, s2, s4, s5], [s3]);
        student.to('time-out', s1);
        student.until(({ members }) => members.get(s3)?.log.entries.at(-1)?.text === 'x = 1');
        student.wait(1000);
      },
      'a follower with the entry becomes leader and replicates it to a majority': (student) => {
        const s1 = id('S1');
        const s2 = id('S2');
        const s4 = id('S4');
        student.cutOff(s1, s2);
        student.write(s1);
        student.wait(1000);
        student.to('freeze', s1);
        student.to('time-out', s4);
        student.untilLedBy(({ id: one }) => one === s4);
        student.cutOff(s4);
        student.write(s4);
        student.wait(1000);
        const others = [s2, id('S3'), id('S5')];
        student.links('heal', others, others);
        student.until(({ members }) => members.get(s2)?.role === 'leader');
        student.wait(2000);
      },
    },
    wrong: {
      'a majority has the old entry and no member has a conflicting one': (student) => {
        const s1 = id('S1');
        const s2 = id('S2');
        student.cutOff(s1, s2);
        student.write(s1);
        student.wait(1000);
        student.to('crash', s1);
        student.act({ kind: 'heal-all' });
        student.to('time-out', s2);
        student.untilLedBy(({ id: one }) => one === s2);
        student.wait(3000);
        expect(student.picture.members.get(id('S3'))?.log.entries.at(-1)?.text).toBe('x = 1');
      },
      'the entry is committed normally': (student) => {
        student.write();
        student.wait(5000);
      },
    },
  },
  snapshot: {
    right: {
      'a follower crashes, and starts again': (student) => {
        const [one] = student.followers;
        student.to('crash', one);
        for (let i = 0; i < 9; i++) student.write();
        student.wait(3000);
        student.to('start', one);
        student.wait(5000);
      },
      'a follower is cut off, and comes back': (student) => {
        const [one = student.leader] = student.followers;
        student.cutOff(one);
        for (let i = 0; i < 9; i++) student.write();
        student.wait(3000);
        student.act({ kind: 'heal-all' });
        student.untilLedBy(() => true);
        student.wait(8000);
      },
    },
    wrong: {
      'the follower can catch up from the log': (student) => {
        const [one] = student.followers;
        student.to('crash', one);
        student.write();
        student.wait(3000);
        student.to('start', one);
        student.wait(5000);
      },
      'only a newly added member needs a snapshot': (student) => {
        for (let i = 0; i < 9; i++) student.write();
        student.wait(3000);
        student.act({ kind: 'add' });
        student.wait(8000);
        const newcomer = student.picture.members.get([...student.picture.members.keys()][3] ?? id(''));
        expect(newcomer?.log.start.index).toBeGreaterThan(0);
      },
    },
  },
  slow: {
    right: {
      'messages from and to the leader are slow': (student) => {
        for (const member of student.followers) {
          student.act({ kind: 'slow', from: member, to: student.leader, ms: 3000 });
          student.act({ kind: 'slow', from: student.leader, to: member, ms: 3000 });
        }
        student.write();
        student.wait(6000);
      },
      'most messages are lost': (student) => {
        const members = [student.leader, ...student.followers];
        for (const from of members) {
          for (const to of members) if (from !== to) student.act({ kind: 'lossy', from, to, loss: 90 });
        }
        student.write(student.followers[0]);
        student.wait(10_000);
      },
    },
    wrong: {
      'no fault is injected': (student) => {
        for (let i = 0; i < 5; i++) {
          student.write();
          student.wait(1500);
        }
      },
      'the leader is cut off': (student) => {
        const first = student.leader;
        student.cutOff(first);
        student.write(first);
        student.wait(8000);
        student.act({ kind: 'heal-all' });
        student.wait(200);
      },
      'the leader is frozen': (student) => {
        const [one] = student.followers;
        student.to('freeze', student.leader);
        student.write(one);
        student.wait(8000);
      },
    },
  },
};
