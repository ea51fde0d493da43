'use client';

import { openRoom, RaftError } from 'flotilla';
import { hooksFor, useConnection, useOpenGroup, useUsers } from 'flotilla/react';
import { useEffect, useState } from 'react';
import { type Command, poker } from '@/lib/poker';
import { Table, type TableView } from './table';

const { GroupProvider, useGroup, useReplicated } = hooksFor(poker);

const sentenceOf = (error: unknown): string => (error instanceof RaftError ? error.userMessage : String(error));

/** Shows what the server has rendered until the group is open in this browser, and then follows the group. */
export function LiveBoard({ server, rendered }: { server: string; rendered: TableView }) {
  // The session cookie authenticates the connection.
  const options = { machine: poker, name: rendered.board, server };
  const opened = useOpenGroup(openRoom, options, server);
  if (opened.status === 'opening') return <Table {...rendered} status={opened.waiting?.reason ?? 'Connecting…'} />;
  if (opened.status === 'failed') return <Table {...rendered} status={sentenceOf(opened.error)} />;
  if (opened.stopped)
    return (
      <>
        <p role="status">{opened.stopped.userMessage}</p>
        <button onClick={opened.reopen}>Open again</button>
      </>
    );
  return (
    <GroupProvider group={opened.group}>
      <LiveTable rendered={rendered} />
    </GroupProvider>
  );
}

function LiveTable({ rendered }: { rendered: TableView }) {
  const group = useGroup();
  const round = useReplicated();
  const { me, users } = useUsers();
  const status = useConnection(({ problem }) => problem);
  const [problem, setProblem] = useState('');
  const [isCurrent, setCurrent] = useState(false);
  useEffect(() => {
    // A returning browser opens its stored copy, which is older than the HTML. Only a stopped group fails this call.
    group.barrier({ timeoutMs: Infinity }).then(
      () => setCurrent(true),
      () => undefined,
    );
  }, [group]);
  if (!isCurrent || me === null) return <Table {...rendered} status={status ?? 'Connecting…'} />;
  const propose = (command: Command): void => {
    setProblem('');
    // Without a timeout, a command waits through a restart of the server.
    group.propose(command, { timeoutMs: Infinity }).catch((error: unknown) => setProblem(sentenceOf(error)));
  };
  return <Table {...{ board: rendered.board, me, users, round, propose, problem }} status={status ?? 'Live'} />;
}
