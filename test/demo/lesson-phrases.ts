/**
 * What the phrases of the lessons claim, each with the check that compares it with the run. A phrase that states how
 * things are is checked on `drawn`, the picture beside it. A phrase that narrates an event is checked on the step.
 */
import type { NodeId } from 'flotilla';
import { entryText } from '../../demo/view/names.ts';
import { leaderOf } from '../../demo/view/timeline.ts';
import { figureChecks } from './figure-phrases.ts';
import {
  type Check,
  candidatesOf,
  commandsOf,
  count,
  description,
  hasCuts,
  holdersIn,
  inQuestion,
  isAbout,
  isLeader,
  isMajority,
  isTold,
  leadersIn,
  logsMatch,
  membersOf,
  numbers,
  objectOf,
  request,
  runningIn,
  secondsWith,
  sent,
  sideOf,
  times,
  winnerOf,
} from './lesson-facts.ts';

/**
 * The check for each phrase, keyed by its pattern. `{n}` matches a number, `{who}` a member name, `{list}` one
 * or more names, and `{what}` a command.
 */
const checks: Readonly<Record<string, Check>> = {
  ...figureChecks,

  // Descriptions of the drawing.
  'ring around each member': ({ notation, drawn }) =>
    notation.has('timers') && membersOf(drawn).every(({ timer }) => timer !== null),
  'dashed border': ({ notation, drawn }) =>
    notation.has('commitment') && membersOf(drawn).some(({ log, commit }) => log.entries.length > commit),
  '▲ marks matchIndex|△ marks nextIndex|nextIndex \\(△\\)': ({ notation, drawn }) =>
    notation.has('progress') && leaderOf(drawn) !== null,
  'badge and colour|bold number in each entry': ({ notation }) => notation.has('terms'),
  'shaded outline': ({ notation }) => notation.has('quorum'),
  'space-time diagram': ({ notation }) => notation.has('space-time'),
  'red border': ({ notation }) => notation.has('conflicts'),
  'red links': ({ drawn }) => hasCuts(drawn),
  'green bar': ({ notation, drawn }) =>
    notation.has('commit-index') && membersOf(drawn).some(({ commit }) => commit > 0),
  'old entries \\(grey\\)': ({ notation }) => notation.has('snapshots'),
  'appends a no-op': ({ notation, shown }) =>
    notation.has('no-ops') && leadersIn(shown).some(({ log }) => log.entries.some((entry) => entryText(entry) === '·')),
  'circle is a server': ({ notation, drawn }) => !notation.has('roles') && drawn.members.size === 1,
  'laptop is a client': ({ notation }) => notation.has('clients'),
  'state is shown beside the log': ({ notation }) => notation.has('states'),

  // Clients, logs and state machines.
  'leader knows that first': ({ shown }) =>
    membersOf(shown).every(({ role, commit }) => commit > 0 === (role === 'leader')),
  'applies the commands in log order': ({ shown }) =>
    runningIn(shown).every(({ applied, log }) => applied === log.entries.length),
  '^(x: \\d, y: \\d)$': ({ shown }, state) => runningIn(shown).every(({ appliedState }) => appliedState === state),
  'only server crashes': ({ was, shown }) => was.members.size === 1 && runningIn(shown).length === 0,
  '^Only wait$|No server is left|^No, it stops$': ({ drawn }) => runningIn(drawn).length === 0,
  '^(?:Read|Write), but not': ({ shown }) => runningIn(shown).length > 0,
  'Start again with {n} servers': ({ described }, n) =>
    described.members.size === count(n) && membersOf(described).every(({ log }) => log.entries.length === 0),
  'copies them into the logs of its followers|Equal logs produce equal states': ({ shown, all }) =>
    membersOf(shown).every(({ appliedState }) => appliedState === leaderOf(all[1]?.shown ?? shown)?.appliedState),
  '^Yes, (with all its data|but x is lost)$': ({ shown }, how) =>
    runningIn(shown).every(({ appliedState }) => appliedState === (how === 'but x is lost' ? 'y: 4' : 'x: 3, y: 4')),

  // The rules that the lessons name.
  'consistency check': (played) => sent(played, 'AppendEntriesResponse').some(({ reject }) => reject === true),
  'Log Matching': ({ shown }) =>
    membersOf(shown).every((one) => membersOf(shown).every((other) => logsMatch(one, other))),
  'Leader Completeness': ({ shown }) => {
    const [leader] = leadersIn(shown);
    const committed = membersOf(shown).flatMap(({ log, commit }) => log.entries.slice(0, commit));
    return committed.every(({ index, term }) => leader === undefined || leader.log.entries[index - 1]?.term === term);
  },
  'term only ever grows': ({ was, shown }) =>
    membersOf(was).every(({ id, term }) => (shown.members.get(id)?.term ?? 0) >= term),
  'votes at most once in a term': (played) => {
    const granted = sent(played, 'RequestVoteResponse').filter(({ reject }) => reject === false);
    return new Set(granted.map(({ from, term }) => `${from} ${term}`)).size === granted.length;
  },
  'a term has at most one leader': ({ shown }) => leadersIn(shown).length === 1,
  'never deletes or overwrites its own entries': ({ was, shown }) =>
    leadersIn(was).every((before) =>
      leadersIn(shown).every((now) => commandsOf(before).every((command, i) => commandsOf(now)[i] === command)),
    ),
  'commit index, the last committed entry, never moves back': ({ was, shown }) =>
    leadersIn(was).every(({ commit }) => commit > 0 && leadersIn(shown).every((now) => now.commit >= commit)),
  'no member had applied it': ({ was }) => membersOf(was).every(({ applied }) => applied < 2),
  'apply the same command at each index': ({ shown }) =>
    membersOf(shown).every((one) =>
      membersOf(shown).every((other) =>
        commandsOf(one)
          .slice(0, Math.min(one.applied, other.applied))
          .every((command, i) => commandsOf(other)[i] === command),
      ),
    ),
  'it is a pre-candidate': ({ shown }) => membersOf(shown).some(({ role }) => role === 'pre-candidate'),

  // Majorities.
  '{n} members (?:start|elect)': ({ described }, n) => described.members.size === count(n),
  '{n} of {n} (?:votes, it becomes leader|are a majority)': (_, some, all) => isMajority(some, all),
  'majority of {n} is {n}': (_, all, some) => isMajority(some, all),
  '{n} of {n} are not a majority': ({ drawn }, some, all) =>
    runningIn(drawn).length === count(some) && 2 * count(some) <= count(all),
  '{n} members are left, so a candidate needs all {n} votes': ({ drawn }, left, needed) =>
    runningIn(drawn).length === count(left) && isMajority(needed, String(drawn.members.size)),

  // Faults that are injected into members.
  'leader crashes': (played) => times(played, 'crash') === 1 && isLeader(played, objectOf(played, 'crash').id),
  '(A|One|One more|Two) followers? crash': (played, n) =>
    times(played, 'crash') === (n === 'Two' ? 2 : 1) && !isLeader(played, objectOf(played, 'crash').id),
  restarts: (played) => times(played, 'start') > 0 && objectOf(played, 'start').condition === 'running',
  'leader is isolated': (played) => sideOf(played).length === 1 && isLeader(played, sideOf(played)[0]),
  'One follower is isolated': (played) => sideOf(played).length === 1 && !isLeader(played, sideOf(played)[0]),
  'separates the leader and one follower from the other {n}': (played, n) =>
    sideOf(played).length === 2 &&
    isLeader(played, sideOf(played)[0]) &&
    played.described.members.size === 2 + count(n),
  'isolated|partitioned|partition separates': ({ run }) => run.actions.some(([, { kind }]) => kind === 'part'),
  '(?:^The|and the) partition heals': ({ was, described }) => hasCuts(was) && !hasCuts(described),
  '{who} (?:re)?(crash|(?<=re)start)e?s': ({ actions }, who, kind) =>
    actions.some((action) => action.kind === kind && 'member' in action && action.member === who),
  'leader is frozen': (played) => isLeader(played, objectOf(played, 'freeze').id),
  '(?:leader|It) resumes after {n} seconds': ({ run }, n) => {
    const [frozen = 0, woken = 0] = ['freeze', 'wake'].map(
      (kind) => run.actions.find(([, done]) => done.kind === kind)?.[0],
    );
    return Math.round((woken - frozen) / 1000) === count(n);
  },

  // Elections.
  'timeouts are randomized(?=\\.)': ({ described }) =>
    new Set(membersOf(described).map(({ timer }) => timer?.ticks)).size > described.members.size / 2,
  'timer of {who} expires first': (played, who) => candidatesOf(played)[0] === who,
  '{who} starts term {n} as a candidate and votes for itself': (played, who, term) =>
    description(played, `${who} starts an election for term ${term}.`),
  '{who} starts an election and becomes leader in term {n}': (played, who, term) =>
    description(played, `${who} becomes leader in term ${term}.`),
  '{who} (?:still )?becomes leader in term {n}': (played, who, term) =>
    description(played, `${who} becomes leader in term ${term}.`),
  'last entry of {who} is from term {n}': ({ drawn }, who, term) =>
    drawn.members.get(who as NodeId)?.log.entries.at(-1)?.term === count(term),
  '^It becomes leader immediately$|^It waits for a leader$': (played) => candidatesOf(played).length === 0,
  '^It requests votes from the other members$': (played) =>
    sent(played, 'RequestVote').length === played.described.members.size - 1,
  'sends heartbeats': (played) => sent(played, 'Heartbeat').some(({ from }) => isLeader(played, from)),
  'heartbeat is an empty AppendEntries': (played) => sent(played, 'Heartbeat').every(({ count: n }) => n === undefined),
  'resets the election timer': (played) => candidatesOf(played).length === 0 && played.end - played.begin > 3000,
  '^They stop receiving heartbeats$': (played) => !sent(played, 'Heartbeat').some(({ from }) => isLeader(played, from)),
  'learns of term {n} from the new leader': (played, n) => objectOf(played, 'start').term === count(n),
  '^A (follower|candidate)$': (played, role) => objectOf(played, 'start').role === role,
  '^The leader of term {n}$': (played) => objectOf(played, 'start').role === 'leader',
  'members elect a leader|other members elect a new leader|^They elect a leader$': (played) =>
    description(played, 'becomes leader'),
  '^They (?:wait for the|work without a) leader$': (played) => !description(played, 'becomes leader'),
  '{n} (?:election )?timers expire': (played, n) => candidatesOf(played).length === count(n),
  '^Start again\\.': ({ described }) => membersOf(described).every(({ term }) => term === 0),
  'both candidates ask {who} for its vote': (played, who) =>
    sent(played, 'RequestVote').filter(({ to }) => to === who).length === 2,
  'gets the vote of {who}|What does {who} do': (played, ...names) =>
    sent(played, 'RequestVoteResponse').some(({ from }) => names.includes(from)),
  '^(Each of them|Neither of them|Only the first to reach it)$': (played, answer) => {
    const grants = sent(played, 'RequestVoteResponse').flatMap(({ from, reject }) => (from === 'S2' ? [!reject] : []));
    return grants.join() === [!answer.startsWith('Neither'), answer.startsWith('Each')].join();
  },
  'with the vote of {who}, while {who} hears nothing': (played, voter, other) =>
    sent(played, 'RequestVoteResponse').some(({ from, reject }) => from === voter && reject === false) &&
    sideOf(played)[0] === other,
  '{who} asks {who} for its vote in the same term': (played, candidate, voter) =>
    sent(played, 'RequestVote').some(
      ({ from, to, term }) => from === candidate && to === voter && term === leaderOf(played.shown)?.term,
    ),
  '^It (grants|denies) its vote': (played, how) =>
    sent(played, 'RequestVoteResponse').at(-1)?.reject === (how === 'denies'),
  // `taught-rules.test.ts` plays the step with that bug.
  'If {who} forgot its vote in the crash': (played, who) => objectOf(played, 'crash').id === who,
  '{n} candidates': (played, n) => candidatesOf(played).length === count(n),
  '^Neither$|^No: its log is behind$': (played) => !candidatesOf(played).includes(winnerOf(played)),
  '^The one that requests votes first$|^Both$|^Yes: it requests votes first$': (played) =>
    candidatesOf(played).includes(winnerOf(played)),
  'One candidate got {n} votes, and the other only its own': (played, n) => {
    const votes = sent(played, 'RequestVoteResponse').filter(({ reject, term }) => reject === false && term === 2);
    return new Set(votes.map(({ to }) => to)).size === 1 && votes.length + 1 === count(n);
  },
  'Here that happens in term {n}': ({ shown }, term) => leaderOf(shown)?.term === count(term),
  'follower without the entry starts an election first': (played) =>
    !holdersIn(played.described, request(played).text).some(({ id }) => id === candidatesOf(played)[0]),
  'other member denies its vote, starts its own election and wins': (played) =>
    sent(played, 'RequestVoteResponse').some(({ reject, from }) => reject === true && from === winnerOf(played)),

  // Clients and entries.
  'sends {what}': (played, command) => description(played, `: ${command}`),
  'sends {what} to the (?:new )?leader': ({ described, recording }, command) =>
    recording.operations.some(({ node, text }) => text === command && node === leaderOf(described)?.id),
  'sends {what} to {who}': ({ recording }, command, who) =>
    recording.operations.some(({ node, text }) => text === command && node === who),
  '[Ee]ntry {n} is committed': ({ drawn }, index) => membersOf(drawn).some(({ commit }) => commit >= count(index)),
  '[Ee]ntry {n} is from term {n}': ({ drawn }, index, term) =>
    membersOf(drawn).some(({ log }) => log.entries[count(index) - 1]?.term === count(term)),
  '(?:sends|^All) {n} commands': (played, n) => times(played, 'write') === count(n),
  'happens to (?:the entry )?{what}': ({ recording }, command) =>
    recording.operations.some(({ text }) => text === command),
  'writes? succeeds?|responds (?:with success$|to the client)': (played) => description(played, 'receives success'),
  'was never acknowledged': (played) => !played.all.some((one) => description(one, `success (${inQuestion(played)})`)),
  '^The one with {what}$': (played, command) => description(played, `success (${command})`),
  '^Both clients$': ({ recording }) => recording.operations.every(({ outcome }) => outcome === 'done'),
  '{n} members (?:now )?have the entry': (played, n) =>
    holdersIn(played.drawn, request(played).text).length === count(n),
  '^As soon as the leader has the entry$': ({ begin, end }) => end - begin < 100,
  '^It keeps the entry and waits$': (played) =>
    holdersIn(played.shown, inQuestion(played)).length > 0 && !description(played, ' receives '),
  '^It (?:deletes the entry|is lost|is deleted)$': (played) => holdersIn(played.shown, inQuestion(played)).length === 0,
  '^The client has to retry it$': ({ recording }) => recording.operations.length > 3,
  '^The leader replicates it to the follower$': (played) =>
    commandsOf(objectOf(played, 'start')).includes(inQuestion(played)),
  '^It (?:comes after|replaces) {what}$': (played) => holdersIn(played.shown, inQuestion(played)).length > 0,
  'There are now two leaders': ({ drawn }) => leadersIn(drawn).length === 2,
  'is still in term {n} and cannot commit {what}': ({ drawn }, term, command) =>
    holdersIn(drawn, command).some(
      (member) => member.role === 'leader' && member.term === count(term) && member.commit === 0,
    ),
  'new leader reaches {n} members, and the old leader only {n}': ({ drawn }, some, others) => {
    const followers = leadersIn(drawn).map(({ id }) => membersOf(drawn).filter(({ leader }) => leader === id).length);
    return followers.includes(count(some)) && followers.includes(count(others));
  },
  'two sides now have different entries at index {n}': ({ drawn }, n) =>
    new Set(membersOf(drawn).map(({ log }) => log.entries[count(n) - 1]?.term)).size === 2,
  'old leader sees term {n} and steps down': (played, term) =>
    description(played, 'steps down') && membersOf(played.shown).every((member) => member.term === count(term)),
  'commits it with the other follower': (played) => holdersIn(played.shown, request(played).text).length === 2,

  // Disks and snapshots.
  'has recovered its log': (played) =>
    holdersIn(played.drawn, request(played).text).includes(objectOf(played, 'start', played.drawn)),
  'commit index was {n} after the crash': (played, n) =>
    objectOf(played, 'start', played.described).commit === count(n),
  'tells it that entry {n} is committed': (played, n) => objectOf(played, 'start').commit === count(n),
  'take a snapshot of their state and discard': ({ shown }) => runningIn(shown).every(({ log }) => log.start.index > 0),
  'needs entry {n}, which the leader has discarded': (played, n) =>
    objectOf(played, 'start', played.drawn).log.entries.length === count(n) - 1 &&
    (leaderOf(played.drawn)?.log.start.index ?? 0) >= count(n),
  '^Its snapshot$': (played) => description(played, 'installs a snapshot'),
  '^Nothing: the follower has to be removed$': (played) => !description(played, 'installs a snapshot'),
  'state after entry {n}': (played, n) => description(played, `installs a snapshot at entry ${n}.`),

  // Membership changes and leadership transfer.
  'log records each configuration': ({ shown }) => leaderOf(shown)?.log.entries.at(-1)?.kind === 'configuration',
  'which then shuts down': (played) => leaderOf(played.shown)?.voters.includes(objectOf(played, 'leave').id) === false,
  'fourth member joins': (played) => times(played, 'add') === 1 && played.shown.members.size === 4,
  'receives the log but does not vote': ({ shown }) => {
    const voters = leaderOf(shown)?.voters ?? [];
    return membersOf(shown).some(({ id, log }) => !voters.includes(id) && log.entries.length > 0);
  },
  'new member replaces a follower': (played) => times(played, 'replace') === 1,
  'needs a majority of the old configuration and a majority of the new one': (played) =>
    description(played, ', jointly with'),
  'transfers leadership to a follower': (played) => description(played, 'transfers leadership'),
  '^{n} seconds$': (played, n) => isAbout(secondsWith(played, 0), n),
  '^At least {n} seconds': (played, n) => secondsWith(played, 0) >= count(n),
  '^There is always a leader$': (played) => secondsWith(played, 0) === 0,

  // What Flotilla adds to the paper.
  'timer expires repeatedly': (played) => sent(played, 'RequestPreVote').length >= 2 * played.described.members.size,
  'Flotilla adds Pre-Vote to the paper': (played) => sent(played.inThePaper(), 'RequestPreVote').length === 0,
  '^It (stays the same|increases|resets to 0)': (played, how) => {
    const [before = 0, now = 0] = sideOf(played).flatMap((id) =>
      [played.described, played.shown].map(({ members }) => members.get(id)?.term ?? 0),
    );
    return how === 'stays the same' ? now === before : how === 'increases' ? now > before : now === 0;
  },
  'does not start a new term': (played) => candidatesOf(played).length === 0,
  'Without Pre-Vote, as in the paper, it would be in term {n} by now': (played, term) =>
    Math.max(...membersOf(played.inThePaper()?.shown ?? played.shown).map((member) => member.term)) === count(term),
  'Without Pre-Vote, its higher term would force the leader to step down': (played) =>
    description(played.inThePaper(), 'steps down'),
  'is still in term {n} and rejoins without an election': ({ drawn }, term) =>
    runningIn(drawn).every((member) => member.term === count(term) && member.leader === leaderOf(drawn)?.id),
  '^It remains leader': (played) => !description(played, 'steps down'),
  'In the paper, it remains leader': (played) => !description(played.inThePaper(), 'steps down'),
  'steps down (?:for a new election$|when a majority stops responding)|Then the old leader stepped down': (played) =>
    description(played, 'steps down'),
  '^No$': (played) => secondsWith(played, 2) === 0,
  '^Yes, for a short time$': (played) => secondsWith(played, 2) > 0 && leadersIn(played.shown).length === 1,
  '^Yes, until the partition heals$': ({ shown }) => leadersIn(shown).length === 2,
  'For {n} seconds there were two leaders': (played, n) => isAbout(secondsWith(played, 2), n),
  'reads x from the old leader': (played) => !isLeader(played, request(played).node),
  'reads x from the new leader': (played) => isLeader(played, request(played).node),
  '^x does not exist$': (played) => isTold(played, 'nothing'),
  '^x = (\\w+)$': (played, value) => isTold(played, `"${value}"`),
  '^No response yet$': (played) => !description(played, 'reads x'),
  'its state is stale': (played) => holdersIn(played.drawn, 'x = new').every(({ id }) => id !== request(played).node),
  'steps down without serving the read': (played) => description(played, 'the outcome is unknown (x?)'),
  'retries at the new leader and reads x = (\\w+)': (played, value) => isTold(played, `"${value}"`),
  'appends {n} to a list, through a follower': (played, n) =>
    description(played, `: list + ${n}`) && !isLeader(played, request(played).node),
  'before it responds': ({ recording, begin }) => (recording.operations[0]?.returned ?? begin) >= begin,
  'retries the command|log contains the command twice': ({ shown }) =>
    runningIn(shown).every((member) => commandsOf(member).filter((command) => command.startsWith('list')).length === 2),
  '^(1|1 and 1|Nothing)$': ({ all }, list) =>
    all.some((played) =>
      description(
        played,
        `reads list = [${list === 'Nothing' ? '' : list.replaceAll(/1/g, '"1"').replace(' and ', ',')}]`,
      ),
    ),
  'A client reads the list': (played) => description(played, 'reads list'),
  'client asks it to read x': (played) => request(played).node === objectOf(played, 'wake').id,
  'considered itself the leader of term {n}': (played, n) => {
    const { role, term } = objectOf(played, 'wake', played.described);
    return role === 'leader' && term === count(n);
  },
  'confirm this with a majority, it learned of term {n}': (played, n) => objectOf(played, 'wake').term === count(n),
  '^Yes: it is still the leader$': (played) => objectOf(played, 'wake').role === 'leader',
};

const capital = (word: string): string => word.charAt(0).toUpperCase() + word.slice(1);
const forms: Readonly<Record<string, string>> = {
  n: `(${[...numbers, ...numbers.map(capital)].join('|')}|\\d+(?:\\.\\d+)?)`,
  who: '(S\\d|[B-E])',
  list: '(S\\d(?:(?:,| and) S\\d)*)',
  what: '(\\w+ = \\w+)',
};

export const phrases: readonly { readonly pattern: RegExp; readonly holds: Check }[] = Object.entries(checks).map(
  ([phrase, holds]) => ({
    pattern: new RegExp(
      phrase.replaceAll(/\{(\w+)\}/g, (_, form: string) => forms[form] ?? ''),
      'g',
    ),
    holds,
  }),
);
