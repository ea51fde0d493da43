/** The guest list of the React template on Yjs. `sites.ts` adds the template's stylesheet, icon and service worker. */
import { type ReactNode, StrictMode, useSyncExternalStore } from 'react';
import { createRoot } from 'react-dom/client';
import { IndexeddbPersistence } from 'y-indexeddb';
import { Doc } from 'yjs';
import { connect } from './hosted.ts';

if (location.hash === '') location.hash = crypto.randomUUID();
const room = location.hash.slice(1);
const shared = new Doc();
const guests = shared.getArray<string>('guests');
new IndexeddbPersistence(room, shared);
connect(`wss://${location.host}/signaling`, room, shared);

let snapshot: readonly string[] = [];
guests.observe(() => (snapshot = guests.toArray()));

function subscribe(listener: () => void): () => void {
  guests.observe(listener);
  return () => guests.unobserve(listener);
}

function View(): ReactNode {
  const names = useSyncExternalStore(subscribe, () => snapshot);
  return (
    <>
      <header>
        <img src="/icon.svg" alt="" width="36" height="36" />
        <button>Share</button>
      </header>
      <main>
        <section>
          <h1>Friday dinner</h1>
          <form action={(fields) => guests.push([fields.get('name') as string])}>
            <label>
              Your name <input name="name" />
            </label>
            <label>
              Seats <input type="number" defaultValue="1" />
            </label>
            <button className="primary">Sign up</button>
          </form>
        </section>
        <section>
          <h2>{6 - names.length} of 6 seats free</h2>
          <ul>
            {names.map((name, index) => (
              <li key={name}>
                <b>{name}</b>
                <button onClick={() => guests.delete(index)}>Remove</button>
              </li>
            ))}
          </ul>
        </section>
      </main>
    </>
  );
}

createRoot(document.querySelector('#root') ?? document.body).render(
  <StrictMode>
    <View />
  </StrictMode>,
);
