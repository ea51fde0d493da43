/** One run of the plan `people`: a team founds a group, meets once or twice, and finally some of it sign out. */
import { isQuorum } from '../../../src/core/quorum.ts';
import { dayMs } from '../plan.ts';
import { habits, patienceMs } from './habits.ts';
import type { Party } from './party.ts';
import type { Person } from './person.ts';
import { failAsStopped, recoveryMs, reloadBesideSilentVoter } from './voter-faults.ts';

/** Adds each change of the leader or its voters to the story, and checks that no guest votes. */
function watchVoters(party: Party): void {
  let told = '';
  party.scheduler.director.every(50, () => {
    const { leader } = party;
    const line = leader === undefined ? 'no leader is reachable' : party.describe(leader);
    if (line !== told) party.report.tell(line);
    told = line;
    const guest = party.people.find((person) => person.traits.isGuest && leader?.hasVoter(person) === true);
    if (guest !== undefined) party.report.fail('rights', `the guest ${guest.name} votes`);
  });
}

async function found(party: Party): Promise<void> {
  const traits = { store: 'disk', isVisitor: false, isGuest: false } as const;
  const founder = await party.arrive(traits);
  const size = party.dice.pick([2, 3, 3, 3, 4, 5, 5, 5, 6]);
  while (party.people.length < size) {
    const person = await party.arrive(traits);
    const { id } = person;
    if (!(await party.write(person, recoveryMs))) failAsStopped(party, `after ${person.name} arrived`);
    if (party.autopilot === false && id !== null) await founder.call((group) => group.members.promote(id));
  }
  await party.read(founder);
  await party.scheduler.sleep(party.dice.between(0, 6000));
}

async function meet(party: Party): Promise<void> {
  const { dice, scheduler, report } = party;
  for (let steps = dice.between(5, 25); steps > 0; steps--) {
    const habit = dice.weighted(habits);
    const person = dice.pick(party.remaining.filter(habit?.suits ?? (({ isAwake }) => isAwake)));
    if (habit === undefined || person === undefined) continue;
    report.count(habit.name);
    await habit.act(party, person);
    await scheduler.sleep(dice.duration(20, 5000));
  }
}

/** Calls `act` for each of the people, in a random order and with pauses. */
async function inTurn(party: Party, people: readonly Person[], act: (person: Person) => Promise<void>): Promise<void> {
  const { dice, scheduler } = party;
  const places = people.map((person) => ({ person, place: dice.fraction() }));
  for (const { person } of places.toSorted((a, b) => a.place - b.place)) {
    await act(person);
    await scheduler.sleep(dice.duration(20, 3000));
  }
}

/** Everybody leaves, and most of the team returns on the next day. */
async function adjourn(party: Party): Promise<void> {
  const { dice, scheduler, signaling } = party;
  await inTurn(party, party.remaining, (person) => person.close());
  await scheduler.until(() => !signaling.hasClients, 120_000);
  scheduler.queue.skipTo(scheduler.now + dayMs);
  const attending = party.remaining.filter(() => dice.chance(0.8));
  await inTurn(party, attending, (person) => person.comeBack());
}

/** Everybody who can returns. The group must write, unless it needs the vote of somebody who is gone. */
async function reunite(party: Party): Promise<void> {
  const { dice, report, remaining } = party;
  report.count('reunion');
  await inTurn(party, remaining, (person) => person.comeBack());
  const writer = dice.pick(remaining);
  if (writer === undefined) return;
  if (await party.write(writer, recoveryMs)) {
    report.count('write after a reunion');
    return party.read(writer);
  }
  const configurations = remaining.flatMap(({ member }) => member?.configuration ?? []);
  const joined = configurations.filter(({ voters }) => voters.length > 0);
  const hasQuorum = joined.every((each) => isQuorum(each, (voter) => remaining.some(({ id }) => id === voter)));
  if (joined.length > 0 && hasQuorum) failAsStopped(party, 'although a majority of its voters has returned');
  else report.count('group needs a voter that is gone');
}

/** Some leave early, often all but a bare majority. The others write, and sign out one after another or all at once. */
async function disband(party: Party): Promise<void> {
  const { dice, signOuts } = party;
  const { remaining } = party;
  const minority = remaining.slice(Math.floor(remaining.length / 2) + 1);
  const early = dice.chance(0.5) ? minority : remaining.filter(() => dice.chance(0.3));
  await inTurn(party, early, (person) => person.close());
  const writer = dice.pick(party.reachable);
  if (writer !== undefined) await party.write(writer, patienceMs);
  await party.scheduler.sleep(dice.duration(1, 3000));
  if (dice.chance(0.15)) {
    await Promise.all(party.reachable.map((person) => signOuts.perform(person)));
    return;
  }
  await inTurn(party, party.reachable, async (person) => {
    if (dice.chance(0.25)) await person.reload(dice.duration(100, 3000));
    else if (dice.chance(0.1)) await person.close();
    await party.scheduler.sleep(dice.duration(50, 3000));
    if (!person.isGone) await signOuts.perform(person);
  });
}

export async function playMeetings(party: Party): Promise<void> {
  const { dice, report, autopilot, hasAccessControl } = party;
  report.tell(`group: ${JSON.stringify({ autopilot, hasAccessControl })}`);
  watchVoters(party);
  await found(party);
  if (dice.chance(0.5)) await reloadBesideSilentVoter(party);
  await meet(party);
  if (dice.chance(0.4)) {
    await adjourn(party);
    await meet(party);
  }
  await reunite(party);
  await disband(party);
}
