/** Tells all tabs of a sign-out, so that they forget what the user has typed. Flotilla reaches only open events. */
import { useEffect, useState } from 'react';

const name = 'seats.sign-out';

export function announceSignOut() {
  const channel = new BroadcastChannel(name);
  channel.postMessage(null);
  channel.close();
}

/** Counts the sign-outs in any tab since the component has mounted. As a `key`, it empties a form at each one. */
export function useSignOuts() {
  const [count, setCount] = useState(0);
  useEffect(() => {
    const channel = new BroadcastChannel(name);
    channel.onmessage = () => setCount((count) => count + 1);
    return () => channel.close();
  }, []);
  return count;
}
