/**
 * Runs scripts that a test sends over a WebSocket, for browsers without a driver (see `webkit.ts`). The URL fragment
 * contains the test's port and the tab's number.
 */
export interface RemotePage {
  /** Runs `act` at most once per script `id`, and sends its result or error to the test. */
  answer(id: number, act: () => unknown): Promise<void>;
}

let socket: WebSocket;
/** Results by script id. The test resends a script if its result may have been lost with the connection. */
const answers = new Map<number, Promise<object>>();

const answer: RemotePage['answer'] = async (id, act) => {
  const outcome =
    answers.get(id) ??
    Promise.resolve()
      .then(act)
      .then(
        (value) => ({ value }),
        (error: unknown) => ({ error: String(error) }),
      );
  answers.set(id, outcome);
  const text = JSON.stringify({ id, ...(await outcome) });
  if (socket.readyState === WebSocket.OPEN) socket.send(text);
};

function connect(): void {
  socket = new WebSocket(`ws://127.0.0.1:${location.hash.slice(1)}`);
  socket.onmessage = ({ data }: { readonly data: unknown }) => {
    const script = document.createElement('script');
    script.textContent = String(data);
    document.head.append(script);
    script.remove();
  };
  // Reconnects, because WebKit's network process can crash, for example on a full disk.
  socket.onclose = () => setTimeout(connect, 100);
}

Object.assign(globalThis, { answer } satisfies RemotePage);
connect();
