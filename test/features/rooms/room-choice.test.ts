/** The choice of a group by a host in a room. */
import { expect, test } from 'vitest';
import { chooseGroup, type RoomChoice, type RoomView } from '../../../src/features/rooms/room.ts';
import type { AccessSecret } from '../../../src/identity/derived-keys.ts';
import type { GroupId } from '../../../src/ids.ts';
import type { RoomOffer } from '../../../src/transport/transport.ts';

const [a, b] = ['A', 'B'].map((letter) => letter.repeat(22)) as [GroupId, GroupId];
const access = `f${'S'.repeat(43)}` as AccessSecret;

const offer = (group: GroupId): RoomOffer => ({ group, access, signaling: null });

const nothing: RoomView = { joining: null, offers: [], mayBootstrap: false, wanted: null };

const wait: RoomChoice = { kind: 'wait' };
const begin: RoomChoice = { kind: 'begin' };
const join = (group: GroupId): RoomChoice => ({ kind: 'join', offer: offer(group) });
const conflict: RoomChoice = { kind: 'conflict', groups: [a, b] };

test.each<readonly [string, Partial<RoomView>, RoomChoice]>([
  ['without an offer a host waits', {}, wait],
  ['without an offer a host that may create a group creates one', { mayBootstrap: true }, begin],
  ['a host that wants a specific group does not create one', { wanted: a, mayBootstrap: true }, wait],
  ['a host joins the group that is offered', { offers: [offer(b)] }, join(b)],
  [
    'a host that may create a group joins an offered group instead',
    { offers: [offer(b), offer(b)], mayBootstrap: true },
    join(b),
  ],
  ['a host that has asked to join waits for the members', { joining: b, mayBootstrap: true }, wait],
  ['a host that has asked to join does not ask twice', { joining: b, offers: [offer(b)] }, wait],
  ['a host that sees two groups reports a conflict', { offers: [offer(b), offer(a)] }, conflict],
  [
    'a host that is joining one group and sees another reports a conflict',
    { joining: b, offers: [offer(a)] },
    conflict,
  ],
  ['a host that wants one of two groups joins it', { offers: [offer(a), offer(b)], wanted: b }, join(b)],
])('%s', (_, view, choice) => expect(chooseGroup({ ...nothing, ...view })).toEqual(choice));
