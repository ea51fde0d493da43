/** The hooks of `flotilla/react` under StrictMode, with a real group of one tab. */
import { type ReactElement, StrictMode, useState } from 'react';
import { createRoot } from 'react-dom/client';
import { z } from 'zod';
import { UntrustedValue } from '../../demo/shared/untrusted-value.tsx';
import { createGroup, defineMachine, definePresence, joinGroup } from '../../src/index.ts';
import {
  GroupProvider,
  useConnection,
  useGroup,
  useOpenGroup,
  usePending,
  usePresence,
  useReplicated,
} from '../../src/react/index.ts';

interface Tally {
  readonly left: number;
  readonly right: number;
}

const tally = defineMachine({
  name: 'react tally',
  initial: { left: 0, right: 0 },
  apply: (state: Tally, side: keyof Tally) => ({
    state: { ...state, [side]: state[side] + 1 },
    result: state[side] + 1,
  }),
});

const here = definePresence({ schema: z.string().max(40) });

const signaling = new URLSearchParams(location.search).get('signaling') ?? '';

/** Counters that a test reads, in addition to what the page shows. */
const counts = { opened: 0, closed: 0, renders: { left: 0, right: 0 } };
Object.assign(globalThis, { counts });

function Side({ side }: { readonly side: keyof Tally }): ReactElement {
  const group = useGroup<Tally, keyof Tally, number>();
  // The selector is a new function on every render, which must not trigger another render.
  const count = useReplicated((state: Tally) => state[side]);
  counts.renders[side]++;
  return (
    <button id={side} onClick={() => void group.propose(side)}>
      {count}
    </button>
  );
}

function Around(): ReactElement {
  const { phase } = useConnection();
  const pending = usePending<keyof Tally>();
  const { self, set } = usePresence(here);
  const optimistic = useReplicated((state: Tally) => state.left + state.right, { optimistic: true });
  return (
    <p>
      <span id="phase">{phase}</span> <span id="pending">{pending.length}</span>{' '}
      <span id="optimistic">{optimistic}</span> <span id="self">{self}</span>
      <button
        id="show"
        onClick={() => {
          set('here');
        }}
      >
        show
      </button>
    </p>
  );
}

function Opened(): ReactElement {
  const opened = useOpenGroup(async () => {
    counts.opened++;
    const group = await createGroup({ machine: tally, presence: here, signaling, iceServers: [], storage: 'memory' });
    group.on('stopped', () => counts.closed++);
    return group;
  });
  if (opened.status !== 'open') return <p id="opening">{opened.status}</p>;
  return (
    <GroupProvider group={opened.group}>
      <Side side="left" />
      <Side side="right" />
      <Around />
    </GroupProvider>
  );
}

/** Renders an untrusted value from another member, as the examples do. */
function Drawn(): ReactElement {
  const [value, setValue] = useState<unknown>('fine');
  Object.assign(globalThis, { draw: setValue });
  return (
    <p id="drawn">
      before <UntrustedValue value={value}>{value as string}</UntrustedValue> after
    </p>
  );
}

/** Shows the result of `useOpenGroup` for an `open` function that throws or returns no group. */
function NotOpened({ id, open }: { readonly id: string; readonly open: () => never }): ReactElement {
  const opened = useOpenGroup(open);
  return <p id={id}>{opened.status === 'failed' ? String(opened.error) : opened.status}</p>;
}

const absent = `#flotilla=2.${'G'.repeat(22)}.${btoa(signaling).replace(/=+$/, '')}.f${'A'.repeat(43)}`;

/** Joins a group that does not exist, and shows the reason for waiting. */
function Waits(): ReactElement {
  const opened = useOpenGroup(joinGroup, { machine: tally, invite: absent, iceServers: [], storage: 'memory' });
  return (
    <p id="waits" data-cause={opened.status === 'opening' ? opened.cause?.kind : undefined}>
      {opened.status === 'opening' ? opened.waiting?.reason : opened.status}
    </p>
  );
}

const giveNothing = () => undefined as never;
const giveUp = () => {
  throw new Error('I give up');
};

function App(): ReactElement {
  const [isThere, setIsThere] = useState(true);
  return (
    <>
      <button
        id="toggle"
        onClick={() => {
          setIsThere(!isThere);
        }}
      >
        toggle
      </button>
      {isThere && <Opened />}
      <Drawn />
      {isThere && <Waits />}
      <NotOpened id="nothing" open={giveNothing} />
      <NotOpened id="thrown" open={giveUp} />
    </>
  );
}

const root = document.querySelector('#root');
if (root !== null) {
  createRoot(root).render(
    <StrictMode>
      <App />
    </StrictMode>,
  );
}
