import { createGroup, defineMachine, type Group, joinGroup, type RaftError } from 'flotilla';
import { type Channel, createTransport } from 'flotilla/transport';
import { addPort } from './port-channel.ts';

const machine = defineMachine({
  name: 'counter',
  initial: 0,
  apply: (n, add: number) => ({ state: n + add, result: null }),
});

const transport = createTransport();
// Every frame is a member of its own, and has only its port to reach the others.
const options = { machine, transport, storage: 'memory', tabLinks: false } as const;

const showConnection = (text = '') => (document.querySelector('#connection')!.textContent = text);

function fail(error: unknown): never {
  document.body.replaceChildren((error as RaftError).userMessage);
  throw error;
}

function show(group: Group<number, number, null>): void {
  const button = document.querySelector('button')!;
  group.subscribe((count) => (button.textContent = `Count: ${count}`));
  button.onclick = () => void group.propose(1).catch(console.warn);
  button.disabled = false;
  showConnection(group.status().problem);
  group.on('status', () => showConnection(group.status().problem));
  // A member that was removed, or has signed out, shows no more data.
  group.on('stopped', ({ userMessage }) => document.body.replaceChildren(userMessage));
}

function addFrame(invite: string): void {
  const frame = Object.assign(document.createElement('iframe'), { src: '?frame', title: 'Another member' });
  let channel: Channel | undefined;
  frame.onload = () => {
    channel?.close();
    const { port1, port2 } = new MessageChannel();
    channel = addPort(transport, port1);
    frame.contentWindow!.postMessage(invite, location.origin, [port2]);
  };
  document.body.append(frame);
}

if (location.search === '?frame') {
  addEventListener('message', ({ origin, data, ports: [port] }: MessageEvent<string>) => {
    if (origin !== location.origin || port === undefined) return;
    addPort(transport, port);
    joinGroup({ ...options, invite: data, waiting: ({ reason }) => showConnection(reason) }).then(show, fail);
  });
} else {
  const group = await createGroup(options).catch(fail);
  show(group);
  // The two frames have no port to each other. This page forwards their encrypted messages.
  addFrame(group.invite);
  addFrame(group.invite);
}
