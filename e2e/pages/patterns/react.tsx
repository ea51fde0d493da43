/** The component patterns in React. */
import { Component, type ReactNode, StrictMode, useEffect, useState } from 'react';
import { createRoot } from 'react-dom/client';
import { hooksFor, useOpenGroup } from '../../../src/react/index.ts';
import { type AppProps, effects, machine, type Show, textOf } from './shared.ts';

const { GroupProvider, useGroup, usePresence, useReplicated } = hooksFor(machine);

class Boundary extends Component<{ readonly children: ReactNode }, { readonly error: Error | null }> {
  override state: { readonly error: Error | null } = { error: null };
  static getDerivedStateFromError = (error: Error): object => ({ error });

  override render(): ReactNode {
    return this.state.error === null ? this.props.children : <p role="alert">{this.state.error.message}</p>;
  }
}

function Row({ id }: { readonly id: string }): ReactNode {
  const group = useGroup();
  const text = useReplicated((items) => textOf(items, id));
  const total = Object.keys(useReplicated()).length;
  useEffect(() => void effects.push(text), [text]);
  return (
    <li title={`${text} of ${total}`} onClick={() => void group.propose([id, null])}>
      {text}
    </li>
  );
}

function Detail({ id }: { readonly id: string }): ReactNode {
  return <h1>{useReplicated((items) => textOf(items, id), { optimistic: true })}</h1>;
}

function List(): ReactNode {
  const [chosen, setChosen] = useState('');
  const ids = useReplicated(Object.keys, { isEqual: (one, other) => one.join() === other.join() });
  const hasChosen = useReplicated((items) => chosen in items, { optimistic: true });
  const { all, set } = usePresence();
  useEffect(() => set(chosen), [set, chosen]);
  return (
    <>
      <ul>
        {ids.map((id) => (
          <Row key={id} id={id} />
        ))}
      </ul>
      <input onChange={({ target }) => setChosen(target.value)} />
      {hasChosen && <Detail id={chosen} />}
      <output>{all.map(({ value }) => value).join()}</output>
    </>
  );
}

function App({ room, open, other }: AppProps): ReactNode {
  const opened = useOpenGroup(() => open(room), room);
  if (opened.status !== 'open' || opened.stopped) return <p>{opened.stopped?.code ?? opened.status}</p>;
  return (
    <GroupProvider group={other ?? opened.group}>
      <Boundary>
        <List />
      </Boundary>
    </GroupProvider>
  );
}

export function inReact(target: Element): Show {
  const root = createRoot(target);
  return (props) => root.render(<StrictMode>{props && <App {...props} />}</StrictMode>);
}
