/** What people do during a meeting. The weights are invented, and chosen to find faults rather than to be typical. */
import type { Party } from './party.ts';
import type { Person, StoreKind } from './person.ts';
import { failRestingLeader, reloadBesideSilentVoter } from './voter-faults.ts';

export interface Habit {
  readonly name: string;
  readonly weight: number;
  /** Returns whether a person can do it now. Default: everybody whose page is running. */
  readonly suits?: (person: Person) => boolean;
  readonly act: (party: Party, person: Person) => unknown;
}

export const patienceMs = 5000;

async function lockPhone({ scheduler, dice }: Party, person: Person): Promise<void> {
  person.hide();
  await scheduler.sleep(dice.duration(100, 5000));
  person.freeze();
}

async function leavePermanently({ report }: Party, person: Person): Promise<void> {
  await person.close();
  report.tell(`${person.name} never returns`);
  person.isGone = true;
}

function visit(party: Party, store: StoreKind): Promise<Person> {
  const isGuest = party.dice.chance(0.5);
  if (isGuest) party.report.count('visit as a guest');
  return party.arrive({ store, isVisitor: true, isGuest });
}

export const habits: readonly Habit[] = [
  { name: 'write', weight: 10, act: (party, person) => void party.write(person, patienceMs) },
  { name: 'reload', weight: 3, act: ({ dice }, person) => person.reload(dice.duration(100, 3000)) },
  { name: 'switch apps', weight: 2, act: (_, person) => person.hide() },
  { name: 'lock a phone', weight: 3, suits: ({ isAwake, device }) => isAwake && device.isPhone, act: lockPhone },
  { name: 'lose the network', weight: 1, act: (_, person) => person.loseNetwork() },
  { name: 'crash a page', weight: 0.5, act: (_, person) => person.crash() },
  { name: 'close the page', weight: 1.5, act: (_, person) => person.close() },
  { name: 'never return', weight: 0.5, suits: () => true, act: leavePermanently },
  {
    name: 'come back',
    weight: 10,
    suits: ({ isReachable, device }) => !isReachable || device.isHidden,
    act: (_, person) => person.comeBack(),
  },
  { name: 'visit once', weight: 0.7, act: (party) => visit(party, 'disk') },
  { name: 'visit in a private window', weight: 0.5, act: (party) => visit(party, 'private window') },
  { name: 'visit in memory', weight: 0.5, act: (party) => visit(party, 'memory') },
  { name: 'sign out', weight: 1, act: ({ signOuts }, person) => signOuts.perform(person) },
  { name: 'sign out with discard', weight: 0.2, act: ({ signOuts }, person) => signOuts.perform(person, true) },
  {
    name: 'sign out with the group closed',
    weight: 0.7,
    suits: ({ group }) => group === null,
    act: ({ signOuts }, person) => signOuts.perform(person),
  },
  { name: 'reload beside a silent voter', weight: 2, act: reloadBesideSilentVoter },
  { name: 'fail a resting leader', weight: 0.7, act: failRestingLeader },
];
