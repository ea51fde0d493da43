/** Warns before a hosted board reaches its server's size limit, beyond which the server stops saving it. */
import { useConnection } from 'flotilla/react';
import { useEffect, useState } from 'react';
import { useGroup, useReplicated } from './group.ts';

const warnFromPercent = 80;
const delayMs = 500;

export function SizeWarning() {
  const group = useGroup();
  const board = useReplicated();
  const hasServer = useConnection(({ server, signaling }) => server !== undefined && signaling === 'connected');
  const [percent, setPercent] = useState(0);

  // Measuring encodes the whole board, so it waits for a pause. The limit is known only while connected.
  useEffect(() => {
    if (!hasServer) return;
    const timer = setTimeout(() => {
      const { bytes, maxBytes } = group.size();
      if (maxBytes !== null) setPercent(Math.ceil((100 * bytes) / maxBytes));
    }, delayMs);
    return () => clearTimeout(timer);
  }, [group, board, hasServer]);

  return (
    <section className="refused size" aria-label="Size of the board" aria-live="polite">
      {percent >= warnFromPercent && (
        <article>
          <p>{percent > 100 ? 'This board is full.' : `This board is ${percent}% full.`}</p>
          <small>Delete some cards, or start a new board. The server does not save a full board.</small>
        </article>
      )}
    </section>
  );
}
