import { openRoom, type RaftError } from 'flotilla';
import { newCode, saveCode, savedCode } from './code.ts';
import { element, input, show } from './page.ts';
import { quiz } from './quiz.ts';
import { showRoom } from './room.ts';

let attempt = new AbortController();

async function enter(code: string, { create }: { create: boolean }) {
  // A player who corrects the code stops waiting for the wrong one.
  attempt.abort();
  attempt = new AbortController();
  const { signal } = attempt;
  const name = input('name').value.trim();
  localStorage.setItem('name', name);
  show('error', '');
  show('status', 'Connecting…');
  try {
    const group = await openRoom({
      machine: quiz,
      signaling: 'ws://127.0.0.1:8787',
      name: code,
      create,
      signal,
      waiting({ reason }, cause) {
        const isUnknown = cause.kind === 'no-members-online' && cause.noSuchRoom;
        show('status', isUnknown ? `No quiz has the code ${code} yet. Check the code, or wait for the host.` : reason);
      },
    });
    saveCode(code);
    group.presence.set({ name });
    showRoom(group);
  } catch (error) {
    if (signal.aborted) return;
    show('status', '');
    show('error', (error as RaftError).userMessage);
  }
}

const join = () => enter(input('code').value.trim().toUpperCase(), { create: false });

element('lobby').onsubmit = (event) => {
  event.preventDefault();
  void join();
};
element('create').onclick = () => input('name').reportValidity() && enter(newCode(), { create: true });
addEventListener('hashchange', () => location.reload());

input('name').value = localStorage.getItem('name') ?? '';
input('code').value = savedCode();
if (input('name').value && savedCode()) await join();
