/** The phrases that name members and entries, as the lessons on the paper's figures do. See `lesson-phrases.ts`. */
import type { NodeId } from 'flotilla';
import { requestsAt } from '../../demo/view/client-requests.ts';
import { standing } from '../../demo/view/names.ts';
import { leaderOf } from '../../demo/view/timeline.ts';
import type { MemberPicture, Picture } from '../../toolkit/trace/picture.ts';
import { type Check, count, description, hasCuts, holdersIn, membersOf, sent, sideOf } from './lesson-facts.ts';
import type { Played } from './played-lesson.ts';

function memberIn({ members }: Picture, name: string): MemberPicture {
  const member = members.get(name as NodeId);
  if (member === undefined) throw new Error(`${name} is not drawn`);
  return member;
}
const namesIn = (list: string): readonly string[] => list.match(/S\d/g) ?? [];
const areExactly = (ids: readonly string[], list: string): boolean => ids.toSorted().join() === namesIn(list).join();
const idsWhere = (picture: Picture, holds: (member: MemberPicture) => boolean): readonly string[] =>
  membersOf(picture)
    .filter(holds)
    .map(({ id }) => id);
const termsOf = (member: MemberPicture | null): readonly number[] => member?.log.entries.map(({ term }) => term) ?? [];
const commitIn = (picture: Picture): number => Math.max(...membersOf(picture).map(({ commit }) => commit));
const learnersIn = (picture: Picture): readonly string[] => idsWhere(picture, (one) => standing(one) === 'Learner');

/** Returns the members with an entry at an index. Where logs differ, the entry of the earliest term is meant. */
function holdersAt(picture: Picture, index: string): readonly string[] {
  const termAt = (member: MemberPicture): number | undefined => termsOf(member)[count(index) - 1];
  const earliest = Math.min(...membersOf(picture).flatMap((member) => termAt(member) ?? []));
  return idsWhere(picture, (member) => termAt(member) === earliest);
}

/** Returns the members that grant or deny their vote in the last election of the step. */
function voters(played: Played, how: 'grant' | 'deny', candidate?: string): readonly string[] {
  const responses = sent(played, 'RequestVoteResponse').filter(({ to }) => to === (candidate ?? to));
  const latest = new Map(responses.map(({ from, reject }) => [from, reject === true ? 'deny' : 'grant']));
  return [...latest].flatMap(([from, response]) => (response === how ? [from] : []));
}

const hasVotes: Check = (played, who, some, all) =>
  voters(played, 'grant', who).length + 1 === count(some) && memberIn(played.drawn, who).voters.length === count(all);

export const figureChecks: Readonly<Record<string, Check>> = {
  // What the picture beside the text must show.
  '{who} is leader in term {n}': ({ drawn }, who, term) =>
    standing(memberIn(drawn, who)) === 'Leader' && memberIn(drawn, who).term === count(term),
  '{n} of {n} members (?:now )?have entry {n}': ({ drawn }, some, all, index) =>
    holdersAt(drawn, index).length === count(some) && drawn.members.size === count(all),
  '{list} have entry {n}': ({ drawn }, list, index) =>
    areExactly(
      idsWhere(drawn, (member) => termsOf(member).length >= count(index)),
      list,
    ),
  'entry {n}: {n} of {n}': ({ drawn }, index, some, all) =>
    holdersAt(drawn, index).length === count(some) && drawn.members.size === count(all),
  '{who} (?:ends with|has an entry from) term {n}': ({ drawn }, who, term) =>
    termsOf(memberIn(drawn, who)).at(-1) === count(term),
  'last entry of {who} was from term {n}': ({ was }, who, term) => termsOf(memberIn(was, who)).at(-1) === count(term),
  '{who} has one more entry from term {n}': ({ drawn }, who, term) =>
    termsOf(memberIn(drawn, who)).join() === [...termsOf(leaderOf(drawn)), term].join(),
  '{who} is \\(f\\): it was leader in terms {n} and {n}': ({ drawn }, who, ...terms) =>
    terms.every((term) =>
      areExactly(
        idsWhere(drawn, (member) => termsOf(member).includes(count(term))),
        who,
      ),
    ),
  '{who} is the member at the top of the figure and is about to become leader in term {n}': ({ drawn }, who, term) =>
    leaderOf(drawn) === null && memberIn(drawn, who).term + 1 === count(term),
  'S2 to S7 have the logs|these six logs': ({ drawn }) => drawn.members.size === 7,
  '{who} forgot its commit index': ({ drawn }, who) => memberIn(drawn, who).commit === 0,
  'are volatile and restart at 0': ({ drawn }) =>
    membersOf(drawn).some(({ commit, applied }) => commit + applied === 0),
  '{what} was committed, but only {who} still has it': ({ drawn }, command, who) =>
    areExactly(
      holdersIn(drawn, command).map(({ id }) => id),
      who,
    ),
  '{list} are voters': ({ drawn }, list) => membersOf(drawn).every((member) => areExactly(member.voters, list)),
  '{list} are still learners': ({ drawn }, list) => areExactly(learnersIn(drawn), list),
  'entry {n} has (both configurations|only the new)': ({ drawn }, index, which) => {
    const entry = leaderOf(drawn)?.log.entries[count(index) - 1];
    return entry?.kind === 'configuration' && entry.text?.includes('&') === which.startsWith('both');
  },
  'also needs two of {list}': ({ drawn }, list) => areExactly(leaderOf(drawn)?.outgoing ?? [], list),
  'This is figure 2 for one member|Click another member': ({ drawn }) => drawn.members.size > 1,

  // Elections.
  '{list} (?:both )?starts? (?:an|another) election(?: for term {n})?': (played, list, term = '') =>
    namesIn(list).every((who) => description(played, `${who} starts an election for term ${term}`)),
  'needs {n} of {n} votes': ({ drawn }, some, all) =>
    drawn.members.size === count(all) && count(some) === Math.floor(count(all) / 2) + 1,
  'with votes from {list}': (played, list) => areExactly(voters(played, 'grant'), list),
  '{list} (?:deny (?:its vote|their votes)|are more up to date)': (played, list) =>
    areExactly(voters(played, 'deny'), list),
  'deny (?:its|their) vote to {who}': (played, who) => voters(played, 'deny', who).length > 0,
  '{who} (?:has|gets only) {n} of {n}': hasVotes,
  'two majorities are disjoint': ({ drawn }) => idsWhere(drawn, ({ role }) => role === 'leader').length === 2,

  // What happens to links, logs and configurations during the step.
  '{who} loses its links': (played, who) => sideOf(played).includes(who as NodeId),
  'All links heal': ({ was, shown }) => hasCuts(was) && !hasCuts(shown),
  'does {who} recover': (played, who) => description(played, `${who} is back`),
  'only {who} receives entry {n}': ({ shown }, who, index) =>
    areExactly(
      holdersAt(shown, index).filter((id) => id !== leaderOf(shown)?.id),
      who,
    ),
  'only {who} receives {what}': ({ shown }, who, command) =>
    holdersIn(shown, command).length === 2 && holdersIn(shown, command).includes(memberIn(shown, who)),
  '(?:{what} to S\\d, and no other member receives it|no other member receives {what})': (
    { shown },
    one = '',
    other = '',
  ) => holdersIn(shown, one + other).length === 1,
  '(?:S1 )?replicates entry {n} to {list}': ({ was, shown }, index, list) =>
    areExactly(
      holdersAt(shown, index).filter((id) => !holdersAt(was, index).includes(id)),
      list,
    ),
  'entry {n} be committed once {who} has it too': ({ drawn, shown }, index, who) =>
    !holdersAt(drawn, index).includes(who) && holdersAt(shown, index).includes(who),
  '^(Not yet|Yes, a majority is enough)$': ({ shown }, answer) => commitIn(shown) < 2 === (answer === 'Not yet'),
  'That entry was not committed': ({ was }) => commitIn(was) < 2,
  'counts {n} of {n} replicas and commits entry {n}': ({ shown }, some, all, index) =>
    holdersAt(shown, index).length === count(some) && shown.members.size === count(all),
  '(?:S1 replicates the missing entries and |S1 commits it, which also )?commits entry {n}': ({ was, shown }, index) =>
    commitIn(was) < count(index) && commitIn(shown) >= count(index),
  '^Entry {n}$': ({ shown }, index) => commitIn(shown) === count(index),
  '(?:S5 then )?overwrites entry {n}': ({ was, shown }, index) =>
    termsOf(memberIn(was, 'S2'))[count(index) - 1] !== termsOf(memberIn(shown, 'S2'))[count(index) - 1],
  'Can {who} still overwrite entry {n}': ({ drawn }, who, index) => !holdersAt(drawn, index).includes(who),
  '^Yes, (?:as before|but not entry 3)$|^x = 3 replaces it$': ({ shown }) => holdersIn(shown, 'x = 2').length === 0,
  '{who} decreases nextIndex \\(△\\) until the two logs match': ({ shown }, who) =>
    membersOf(shown).every((member) =>
      termsOf(member)
        .join()
        .startsWith(termsOf(memberIn(shown, who)).join()),
    ),
  '{who} replicates it as entry {n}, which makes all {n} logs identical': ({ shown }, who, index, all) => {
    const terms = termsOf(memberIn(shown, who));
    const equal = idsWhere(shown, (member) => termsOf(member).join() === terms.join());
    return terms.length === count(index) && equal.length === count(all);
  },
  'Both writes succeed': ({ recording, end }) =>
    requestsAt(recording.operations, end).filter(({ status }) => status === 'done').length === 2,
  '{list} join as learners': ({ was, shown }, list) =>
    learnersIn(was).length === 0 && areExactly(learnersIn(shown), list),
  'makes all {n} members voters': ({ shown }, n) => leaderOf(shown)?.voters.length === count(n),
  'cuts off {list} before they switch': ({ shown }, list) =>
    areExactly(
      idsWhere(shown, (member) => member.voters.length < shown.members.size),
      list,
    ),
  '{who} appends an entry with both configurations': ({ shown }, who) => memberIn(shown, who).outgoing.length > 0,
  'needs a majority of C-old and a majority of C-new': (played) => description(played, ', jointly with'),
  'Would {list} then be enough': ({ drawn }, list) => namesIn(list).every((who) => drawn.members.has(who as NodeId)),
};
