/** A chat: the group replicates the messages in one order, and presence shows who is online and who is typing. */
import { formDraft } from 'flotilla';
import { chat, type ChatCommand, type ChatState, messagesAfter } from 'flotilla/machines';
import { useConnection, useGroup, usePresence, useReplicated } from 'flotilla/react';
import {
  type KeyboardEvent,
  type ReactElement,
  type SubmitEvent,
  useEffect,
  useRef,
  useSyncExternalStore,
} from 'react';
import { Header } from '../shared/header.tsx';
import { browserOf, here } from '../shared/online-users.tsx';
import { showPage } from '../shared/page.tsx';
import { UntrustedValue } from '../shared/untrusted-value.tsx';
import { Messages } from './messages.tsx';
import './chat.css';

/** What users who write are busy with, so that it shows beside the message and not beside their name. */
const message = 'message';

/** The time without a key press after which a user no longer counts as typing. */
const restMs = 2000;

const maxCharacters = 10_000;
const maxTitle = 40;

function ChatPage(): ReactElement {
  const list = useRef<HTMLDivElement>(null);
  const title = useTitle();
  return (
    <>
      <Header kind="chat" name={title} />
      <main>
        <Messages list={list} />
        <WhoTypes />
        <Say
          onSay={() => {
            // The list grows upwards: this is its end.
            list.current?.scrollTo({ top: 0 });
          }}
        />
      </main>
    </>
  );
}

/** A chat is called after those who write to this browser, or after its first message. Counts what was not seen yet. */
function useTitle(): string {
  const own = useConnection(({ member }) => browserOf(member.id));
  const all = useReplicated((state: ChatState) => messagesAfter(state, 0), {
    isEqual: (a, b) => a.length === b.length,
  });
  const fromOthers = all.filter(({ member }) => browserOf(member) !== own);
  // Each with the name of the last message.
  const senders = new Map(fromOthers.map(({ member, name }) => [browserOf(member), name]));
  const names = [...senders.values()].join(', ') || (all[0]?.text ?? '');
  const title = names.length > maxTitle ? `${names.slice(0, maxTitle)}…` : names;
  const count = fromOthers.length;
  const seen = useRef(count);
  useEffect(() => {
    const show = (): void => {
      if (!document.hidden) seen.current = count;
      const unread = count - seen.current;
      document.title = `${unread > 0 ? `(${unread}) ` : ''}${title || 'Chat'}`;
    };
    show();
    document.addEventListener('visibilitychange', show);
    return () => document.removeEventListener('visibilitychange', show);
  }, [count, title]);
  return title;
}

function WhoTypes(): ReactElement {
  const own = useConnection(({ member }) => browserOf(member.id));
  const typing = usePresence(here, ({ others }) =>
    others.filter(({ member, value }) => value.does === 'types' && value.to === message && browserOf(member) !== own),
  );
  return (
    <p className="typing">
      {typing.map(({ member, value }) => (
        <UntrustedValue key={member} value={value}>
          <span>
            <bdi>{value.name}</bdi> is typing…{' '}
          </span>
        </UntrustedValue>
      ))}
    </p>
  );
}

function Say({ onSay }: { readonly onSay: () => void }): ReactElement {
  const name = usePresence(here, ({ self }) => self?.name ?? '');
  const update = usePresence(here, (presence) => presence.update);
  const group = useGroup<ChatState, ChatCommand>();
  // The draft survives a reload, and a refused message can return to it.
  const draft = formDraft(group, 'message', { initial: { text: '' }, edit: ({ say }) => ({ text: say }) });
  const { text } = useSyncExternalStore(draft.subscribe, draft.getSnapshot);
  const excess = text.trim().length - maxCharacters;
  useEffect(() => {
    update(text === '' ? { does: null, to: null } : { does: 'types', to: message });
    if (text === '') return;
    const timer = setTimeout(() => update({ does: null, to: null }), restMs);
    return () => clearTimeout(timer);
    // Every key restarts the timer.
  }, [update, text]);
  const say = (): void => {
    if (text.trim() === '' || excess > 0) return;
    if (draft.submit({ say: text.trim(), as: name }).error === undefined) onSay();
  };
  return (
    <>
      {excess > 0 && (
        <p role="alert" className="problem">
          A message can have {maxCharacters.toLocaleString('en')} characters. This one has {excess.toLocaleString('en')}{' '}
          too many.
        </p>
      )}
      <form
        className="say"
        data-reload-safe
        onSubmit={(event: SubmitEvent) => {
          event.preventDefault();
          say();
        }}
      >
        <textarea
          aria-label="Message"
          placeholder="Write a message"
          rows={1}
          dir="auto"
          value={text}
          aria-invalid={excess > 0}
          onChange={({ target }) => draft.set({ text: target.value })}
          onKeyDown={(event: KeyboardEvent) => {
            // While letters are being composed, Enter chooses among them.
            if (event.key !== 'Enter' || event.shiftKey || event.nativeEvent.isComposing) return;
            event.preventDefault();
            say();
          }}
        />
        <button className="primary">Send</button>
      </form>
    </>
  );
}

showPage('chat', chat('flotilla chat 1'), <ChatPage />, { describe: ({ say }) => say });
