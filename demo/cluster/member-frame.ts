/** The part of a member's frame that connects it to the page around it. */
import { forgetGroup, type Group, type TabOptions, type TimingOptions } from 'flotilla';
import { openDatabase, openIndexedDbStore } from 'flotilla/storage';
import { iceServers } from '../shared/ice-servers.ts';
import { explainFailure } from '../shared/start-problem.ts';
import type { FrameHandle, FrameMessage } from './frame-cluster.ts';
import { asInThePaper, timing } from './timing.ts';

const query = new URLSearchParams(location.search);
const signaling = query.get('signaling');
/** The name of this member's own database. A guest has none, nor has a member that 0.6.0 saved. */
const store = query.get('store');

// A frame awaits its database and its group at the top level, so a failure to open them arrives here.
addEventListener('error', ({ error }: ErrorEvent) => {
  notify({ kind: 'failed', problem: explainFailure(error) });
});

// A member that moves here from another tab must have stopped there.
if (store !== null) {
  await new Promise((resolve, reject) => {
    navigator.locks.request(`${store} frame`, () => new Promise(() => resolve(null))).catch(reject);
  });
}

const database =
  store === null ? undefined : await openDatabase({ name: store, store: await openIndexedDbStore(store) });

const tabOptions: TabOptions = {
  // Usually, all tabs and frames of a browser are one member.
  member: 'tab',
  database,
  iceServers,
  tabLinks: query.get('links') !== 'webrtc',
  requestPersistence: false,
};

/** The options with which a frame opens its group. */
export const frameOptions: TabOptions & {
  readonly signaling?: string;
  readonly immediate: boolean;
  readonly timing: TimingOptions;
  readonly autopilot: { readonly minVoters: number; readonly stableMs: number };
} = {
  ...tabOptions,
  ...(signaling !== null && { signaling }),
  ...asInThePaper,
  timing,
  immediate: true,
  // As in the paper, a closed member keeps its vote.
  autopilot: { minVoters: 3, stableMs: 500 },
};

/** The member's name, such as `A`; null in a page that was opened directly. */
export const frameName: string | null = query.get('name');

function notify(detail: FrameMessage<unknown>): void {
  frameElement?.dispatchEvent(new CustomEvent('flotilla-frame', { detail, bubbles: true }));
}

/** Gives the page access to this frame's open group, and to `member`. */
export function handOver(
  group: Pick<Group<unknown, never, unknown>, 'id' | 'memberId' | 'invite' | 'on' | 'close' | 'recover'>,
  member: unknown,
): void {
  let isRecovering = false;
  const handle: FrameHandle<unknown> = {
    group: group.id,
    id: group.memberId,
    invite: group.invite,
    member,
    async discard() {
      group.close();
      if (database === undefined) await forgetGroup(group.id, tabOptions);
    },
    async recover() {
      isRecovering = true;
      await group.recover({ acceptDataLoss: true }).finally(() => (isRecovering = false));
      location.reload();
    },
  };
  // For the developer console, and for tests.
  Object.assign(globalThis, { group });
  notify({ kind: 'opened', handle });
  group.on('stopped', ({ code, userMessage }) => {
    // The group stops before its own recovery is persisted, and a reload would undo that.
    if (isRecovering) return;
    if (code === 'RECOVERED') location.reload();
    else if (code !== 'CLOSED') notify({ kind: 'failed', problem: userMessage });
  });
}
