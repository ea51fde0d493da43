import { defineMachine, openFromUrl, trackSync } from 'flotilla';
import { counter } from 'flotilla/machines';
import { machine } from './rules.js';

// Stands for an engine that rounds in its own way.
Math.sin = () => 0.5;

const unreleased = defineMachine({ name: 'waves', initial: [], apply: () => ({ state: [Math.sin(1)], result: null }) });
const chosen = location.search === '?unreleased' ? unreleased : machine;

const opened = openFromUrl({ machine: chosen, signaling: '/signaling', iceServers: [], outbox: true });
const outcomeOf = (call) =>
  opened.then(call).then(
    () => 'done',
    ({ code }) => code,
  );

globalThis.numbers = {
  counter, // its module also has `checkMachine`, which imports the portable `Math`
  propose: (command) => outcomeOf((group) => group.propose(command)),
  send: (command) => opened.then((group) => void group.propose(command).catch(() => undefined)),
  submit: (command) => opened.then((group) => trackSync(group).submit(command).error?.code),
  barrier: () => outcomeOf((group) => group.barrier()),
  state: () => opened.then((group) => group.state),
};
