/** A shopping list without a bundler, releases or the sync status. */
export const oldPage = `<!doctype html>
<meta charset="utf-8" />
<ul></ul>
<form hidden><input name="text" aria-label="What to buy" /> <button>Add</button></form>
<p role="status"></p>
<button id="start" hidden>Start a new list</button>
<script type="module">
  import { defineMachine, hasInvite, openFromUrl } from '/flotilla.js';
  import { network } from '/network.js';

  const machine = defineMachine({
    name: 'shopping list',
    initial: [],
    apply(items, { op, id, text, isDone }) {
      if (op === 'add') return { state: [...items, { id, text, isDone: false }], result: null };
      return { state: items.map((item) => (item.id === id ? { ...item, isDone } : item)), result: null };
    },
  });

  const [list, form, status, start] = document.querySelectorAll('ul, form, p, #start');
  start.hidden = hasInvite(location.href);
  if (!start.hidden) await new Promise((resolve) => (start.onclick = resolve));
  globalThis.group = await openFromUrl({ machine, outbox: true, ...network });
  const send = (command) => group.propose(command, { timeoutMs: Infinity });

  form.hidden = false;
  form.onsubmit = (event) => {
    event.preventDefault();
    send({ op: 'add', id: crypto.randomUUID(), text: form.text.value });
  };

  function rowOf({ id, text, isDone }) {
    const row = document.createElement('li');
    const box = Object.assign(document.createElement('input'), { type: 'checkbox', checked: isDone, ariaLabel: text });
    box.onchange = () => send({ op: 'check', id, isDone: box.checked });
    row.append(box, text);
    return row;
  }
  group.select((items) => items, { optimistic: true }).subscribe((items) => list.replaceChildren(...items.map(rowOf)));

  const showStatus = ({ problem }) => (status.textContent = problem ?? '');
  showStatus(group.status());
  group.on('status', showStatus);
</script>
`;
