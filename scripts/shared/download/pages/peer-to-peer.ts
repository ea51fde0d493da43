/** A counter, with a signaling server. The first visitor creates the group, and the second one joins it. */
import { createGroup, defineMachine, joinGroup } from 'flotilla';
import { reach } from './milestones.ts';

const machine = defineMachine({
  name: 'counter',
  initial: 0,
  apply: (count) => ({ state: count + 1, result: count + 1 }),
});
const signaling = new URLSearchParams(location.search).get('signaling') ?? '';
const options = { machine, iceServers: [] };
const group = location.hash
  ? await joinGroup({ ...options, invite: location.hash })
  : await createGroup({ ...options, signaling });
location.hash = group.invite;
group.subscribe((count) => (document.body.textContent = String(count)));
reach('state');
await group.propose('+1', { timeoutMs: 60_000 });
reach('done');
