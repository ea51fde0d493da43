/**
 * A randomized model of users acting on the real `AccessTable`. They invite, remove and demote each other, leave, stay
 * inactive for a month, steal devices, forge commands, reuse old links, and force-recover the group from a stale
 * browser. `Wrong` is thrown for each violation that `AccessJudge` finds.
 */
import { type Random, seededRandom } from '../../../src/core/random.ts';
import type { Index } from '../../../src/core/types.ts';
import type { HostId, InviteId, PersonId } from '../../../src/ids.ts';
import type { InviteTerms } from '../../../src/group/users.ts';
import {
  encodeOperation,
  NotAllowed,
  type Operation,
  type SecretName,
} from '../../../src/features/access-control/table/operations.ts';
import type { Role } from '../../../src/machine/author.ts';
import type { AccessRules } from '../../../src/features/access-control/table/access-rules.ts';
import type { Moment } from '../../../src/machine/apply/command-policy.ts';
import { AccessTable } from '../../../src/features/access-control/table/access-table.ts';
import { AccessJudge } from '../../../toolkit/simulation/checkers/access-judge.ts';

export class Wrong extends Error {}

interface Human {
  readonly name: string;
  /** The links that this human has seen. */
  readonly links: InviteId[];
}

interface Browser {
  readonly id: HostId;
  /** The human who controls the browser. After a theft, this is not the user that the group lists. */
  human: Human;
}

interface Command {
  readonly by: Browser;
  /** The browser that actually signed the command. It differs from `by` in a forgery. */
  readonly signer: Browser;
  /** The last log index when the command's session was opened. */
  readonly opened: Index;
  readonly act: Operation | 'write';
}

interface Entry extends Command {
  readonly at: Moment;
}

const dayMs = 24 * 60 * 60 * 1000;
const monthMs = 31 * dayMs;
const began = 1_000 * dayMs;
const maxBrowsers = 14;
const proof = new Uint8Array(64);
const roles: readonly Role[] = ['owner', 'editor', 'reader', 'server', 'treasurer'];
const founders: readonly (readonly [name: string, role: Role])[] = [
  ['Ann', 'owner'],
  ['Ben', 'owner'],
  ['Cleo', 'editor'],
  ['Dan', 'treasurer'],
  ['Eve', 'reader'],
];

const rank = (role: Role | null): number => (role === null ? 0 : role === 'owner' ? 3 : role === 'reader' ? 1 : 2);
const isWriter = (role: Role | null): boolean => rank(role) > 1 && role !== 'server';
const newHuman = (name: string): Human => ({ name, links: [] });

export class PlayedGroup {
  readonly #random: Random;
  readonly #rules: AccessRules;
  readonly #browsers: Browser[];
  readonly #judge: AccessJudge;
  #log: readonly Entry[] = [];
  #table: AccessTable;
  /** Commands that arrive late. */
  #late: readonly Command[] = [];
  #time = began;
  #names = 0;
  readonly #events: (() => string)[] = [];

  constructor(seed: number, rules: AccessRules) {
    this.#random = seededRandom(seed);
    this.#rules = rules;
    this.#browsers = founders.map(([name]) => ({ id: name as HostId, human: newHuman(name) }));
    this.#table = this.#replay(0);
    const { id: guest } = this.#newBrowser(newHuman('Fay'));
    this.#judge = new AccessJudge({
      wrong: (what) => {
        throw new Wrong(what);
      },
      humanOf: (device) => this.#browsers.find(({ id }) => id === device)?.human.name ?? device,
      // Fay was a member before access control was enabled, and has the invite from that time.
      guests: [...this.#browsers.map(({ id }) => id), guest],
      silentMs: 30 * dayMs,
    });
  }

  /** The events of the run, one per line. */
  get story(): string {
    return this.#events.map((tell) => tell()).join('\n');
  }

  #newBrowser(human: Human): Browser {
    const browser = { id: `${human.name}-${++this.#names}` as HostId, human };
    this.#browsers.push(browser);
    return browser;
  }

  #chance(percent: number): boolean {
    return this.#random.below(100) < percent;
  }

  #one<Value>(list: readonly Value[]): Value | undefined {
    return list[this.#random.below(Math.max(1, list.length))];
  }

  #roleOf({ id }: Browser): Role | null {
    return this.#table.authorOf(id)?.role ?? null;
  }

  /** Rebuilds the table from the first `count` entries, passing a random prefix of them through a snapshot. */
  #replay(count: number): AccessTable {
    const first = new AccessTable(this.#rules);
    const users = founders.map(([device, role]) => ({ device: device as HostId, role }));
    first.enable({ users, invites: [] }, { index: 1, time: began, wallTime: began });
    const snapshot = this.#random.below(count + 1);
    for (const entry of this.#log.slice(0, snapshot)) applyTo(first, entry);
    const table = new AccessTable(this.#rules);
    table.restore(first.encode());
    for (const entry of this.#log.slice(snapshot, count)) applyTo(table, entry);
    return table;
  }

  /** Runs `steps` random actions, then checks that a replay gives the same table and that a takeover is possible. */
  play(steps: number): void {
    for (let i = 0; i < steps; i++) this.#step();
    const other = this.#replay(this.#log.length).encode();
    if (!this.#table.encode().every((byte, i) => byte === other[i])) throw new Wrong('two members differ');
    this.#loseOwners();
  }

  #step(): void {
    const owners = this.#browsers.filter((one) => this.#roleOf(one) === 'owner');
    const browser = this.#one(this.#chance(30) && owners.length > 0 ? owners : this.#browsers);
    if (browser === undefined) return;
    const kind = this.#random.below(100);
    if (kind < 15) this.#openLink(browser);
    else if (kind < 18) this.#steal(browser);
    else if (kind < 21) this.#recover(browser);
    else if (kind < 32) this.#makeSecret();
    else if (kind < 40) this.#deliverLate();
    else this.#send(browser, this.#wish(browser), this.#chance(10) ? this.#one(this.#browsers) : browser);
  }

  /** Picks a random action for a browser, whether or not it is permitted. */
  #wish({ id, human }: Browser): Command['act'] {
    const { users, invites } = this.#table;
    const user = this.#one(users)?.id ?? ('none' as PersonId);
    const kind = this.#random.below(100);
    if (kind < 25) return 'write';
    if (kind < 37) return { kind: 'role', user, role: this.#one(roles) ?? 'editor' };
    if (kind < 50) return { kind: 'remove', user };
    if (kind < 58) return { kind: 'remove-device', device: this.#one(this.#browsers)?.id ?? ('none' as HostId) };
    if (kind < 64) return { kind: 'take-over' };
    if (kind < 66) return { kind: 'begin', users: [{ device: id, role: 'owner' }], invites: [] };
    if (kind < 70) return { kind: 'revoke', invite: this.#one(invites)?.id ?? ('none' as InviteId) };
    const invite: InviteTerms = {
      id: `link-${++this.#names}` as InviteId,
      role: this.#one(roles) ?? 'editor',
      uses: this.#chance(50) ? 1 + this.#random.below(2) : null,
      until: this.#chance(40) ? this.#time + this.#random.below(3 * dayMs) : null,
      label: '',
      isForDevice: this.#chance(20),
    };
    // The link is shared with a random subset of the humans.
    const sentTo = this.#browsers.filter(() => this.#chance(25)).map((browser) => browser.human);
    for (const one of new Set([human, ...sentTo])) one.links.push(invite.id);
    return { kind: 'invite', invite };
  }

  /** Opens a link that the browser's human knows, in this browser or in a new one. */
  #openLink(browser: Browser): void {
    const invite = this.#one(browser.human.links.slice(-3));
    const atTheDoor = this.#one(this.#browsers.filter((one) => this.#roleOf(one) !== null));
    if (invite === undefined || atTheDoor === undefined) return;
    const isNew = this.#chance(50) && this.#browsers.length < maxBrowsers;
    const { id: device, human } = isNew ? this.#newBrowser(browser.human) : browser;
    this.#send(atTheDoor, { kind: 'join', invite, device, name: human.name, proof });
  }

  /** Gives the browser to a thief, who also gets the links in its history. */
  #steal(browser: Browser): void {
    const thief = newHuman(`Thief${++this.#names}`);
    thief.links.push(...browser.human.links);
    browser.human = thief;
    this.#events.push(() => `${thief.name} steals ${browser.id}`);
  }

  /** Rotates the group secret if a rotation is due. All current members receive the new secret. */
  #makeSecret(): void {
    const leader = this.#one(this.#browsers.filter((one) => this.#roleOf(one) !== null));
    if (!this.#table.isSecretDue || leader === undefined) return;
    this.#commit(this.#made(leader, { kind: 'secret', name: `secret-${++this.#names}` as SecretName }));
  }

  /** Force-recovers the group from an owner's browser, which loses a random suffix of the log. */
  #recover(browser: Browser): void {
    // The other members refuse a recovery by a former owner (P14).
    if (this.#roleOf(browser) !== 'owner') return;
    const count = this.#log.length - this.#random.below(Math.min(20, this.#log.length + 1));
    const table = this.#replay(count);
    if (table.authorOf(browser.id)?.role !== 'owner') return;
    const lost = this.#log.slice(count);
    this.#events.push(() => `${browser.id} force-recovers the group, without the last ${lost.length} entries`);
    this.#log = this.#log.slice(0, count);
    this.#table = table;
    this.#late = [];
    this.#judge.rewind(this.#lastIndex);
    this.#commit(this.#made(browser, { kind: 'recover' }));
  }

  get #lastIndex(): Index {
    return this.#log.at(-1)?.at.index ?? 1;
  }

  #made(by: Browser, act: Command['act'], signer = by): Command {
    return { by, signer, act, opened: this.#lastIndex };
  }

  #send(by: Browser, act: Command['act'], signer = by): void {
    const command = this.#made(by, act, signer);
    if (this.#chance(85)) this.#commit(command);
    else this.#late = [...this.#late, command];
  }

  #deliverLate(): void {
    const command = this.#one(this.#late);
    if (command === undefined) return;
    this.#late = this.#late.filter((one) => one !== command);
    this.#commit(command);
  }

  #commit(command: Command, elapsedMs = this.#chance(2) ? monthMs : this.#random.below(dayMs / 4)): void {
    this.#time += elapsedMs;
    // Occasionally the leader's wall clock is five days behind.
    const wallTime = this.#chance(10) ? this.#time - 5 * dayMs : this.#time;
    const { by, signer, act } = command;
    const at = { index: this.#lastIndex + 1, time: this.#time, wallTime };
    const { opened } = command;
    const judge = this.#judge.watch(this.#table, { by: by.id, signer: signer.id, opened, act, at });
    const refusal = applyTo(this.#table, { ...command, at });
    this.#log = [...this.#log, { ...command, at }];
    this.#events.push(
      () =>
        `${at.index}: ${by.id}${signer === by ? '' : ` (forged by ${signer.id})`} ${told(act)}: ${refusal ?? 'done'}`,
    );
    judge(refusal === null);
  }

  /** Checks that a user with write access can take over after all owners have been inactive for a month. */
  #loseOwners(): void {
    const writer = this.#browsers.find((browser) => {
      const role = this.#roleOf(browser);
      return isWriter(role) && role !== 'owner';
    });
    if (writer === undefined) return;
    this.#commit(this.#made(writer, { kind: 'take-over' }), monthMs);
    if (this.#roleOf(writer) !== 'owner') throw new Wrong('the owners are gone, and nobody can become one');
  }
}

const told = (act: Command['act']): string =>
  JSON.stringify(act, (_, value: unknown) => (value === proof ? undefined : value));

/** Applies an entry to the table. Returns the reason for refusing it, or null if it was applied. */
function applyTo(table: AccessTable, { by, signer, opened, act, at }: Command & Pick<Entry, 'at'>): string | null {
  const proof = signer === by ? 'device-and-invite' : 'none';
  const standing = table.classify(
    { session: `${by.id}.session`, proposer: null, isSigned: true },
    act !== 'write',
    opened,
    proof,
    false,
  );
  const author = table.authorOf(by.id);
  if (standing !== 'valid' || author === null) return standing;
  try {
    if (act === 'write') table.authorize(author, 'write', at);
    else table.applySystem(encodeOperation(act), author, at, proof);
    return null;
  } catch (error) {
    if (error instanceof NotAllowed) return error.message;
    throw error;
  }
}
