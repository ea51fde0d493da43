/** A group whose only owner, Ann, is its only voter and has a personal link. Runs in virtual time. */
import { expect } from 'vitest';
import { type LinkQuestion, personalLinks } from '../../../src/group/personal-links.ts';
import type { Host } from '../../../src/host/host.ts';
import type { StoredDrafts } from '../../../src/host/platform.ts';
import { type HostIdentity, makeIdentity } from '../../../src/identity/host-keys.ts';
import type { PersonId } from '../../../src/ids.ts';
import { MemoryDatabase, MemoryStores } from '../../../src/storage/memory.ts';
import { TestBrowser } from '../../host/browser.ts';
import { signalingUrl, Tabs } from '../../host/tabs.ts';
import { previous } from '../../released/archives.ts';
import { builds } from '../../released/virtual-hosts.ts';
import { defineSayings, type Sayings } from './browsers.ts';
import { lenient } from '../../released/lenient.ts';

/** Pages of the previous release can run in this machine's groups. */
const shared = lenient(defineSayings());

export type Platform = 'browser' | 'process' | 'previous';

/** A browser that reopens its group after a recovery, as an application does. */
export class Device {
  readonly conflicts: string[] = [];
  readonly questions: LinkQuestion[] = [];
  readonly enrolQuestions: LinkQuestion[] = [];
  readonly database: MemoryDatabase;
  /** The drafts of the next host. */
  storedDrafts: StoredDrafts | undefined;
  hasOutbox = false;
  /** Answers the question whether to recover. */
  answer: (question: LinkQuestion) => boolean | Promise<boolean> = () => true;
  readonly #club: Club;
  readonly #name: string;
  platform: Platform;
  /** The option of the next `start`. */
  earlyCommit: boolean | undefined;
  readonly #stores = new MemoryStores();
  #browser: TestBrowser;
  #host: Host | null = null;
  #isRecovering = false;
  #group: Sayings | null = null;

  constructor(club: Club, name: string, platform: Platform, identity: HostIdentity) {
    this.#club = club;
    this.#name = name;
    this.platform = platform;
    this.database = new MemoryDatabase(identity, this.#stores);
    this.#browser = new TestBrowser(club, club.databases.push(this.database));
  }

  get group(): Sayings {
    return this.#group ?? expect.fail(`${this.#name} has not opened the group`);
  }

  get user(): PersonId {
    return this.group.me?.id ?? expect.fail(`${this.#name} is no user`);
  }

  get texts(): readonly string[] {
    return this.#group?.state.map(({ text }) => text) ?? [];
  }

  #openHost(): Host {
    const { database } = this;
    const { clock, network } = this.#club;
    if (this.platform === 'browser') return this.#browser.openOn(database);
    if (this.platform === 'process') return this.#club.hostOn(database, database.host, {});
    const { Host: ReleasedHost, features, wireMinor } = builds[previous];
    network.setOwner(database.host, database);
    return new ReleasedHost({
      database,
      clock,
      features,
      connector: network.connector(database.host, wireMinor),
      fillRandom: (bytes) => bytes.set(crypto.getRandomValues(new Uint8Array(bytes.length))),
      idle: () => undefined,
      release: () => undefined,
    });
  }

  /** Starts to open a link. Without one, opens the stored group, or creates one. */
  async start(link?: string): Promise<void> {
    const host = (this.#host ??= this.#openHost());
    const { storedDrafts } = this;
    if (storedDrafts) Object.assign(host.internals().groups.platform, { storedDrafts });
    const confirmLink = (question: LinkQuestion): boolean | Promise<boolean> => {
      (question.kind === 'enrol' ? this.enrolQuestions : this.questions).push(question);
      return question.kind === 'enrol' || this.answer(question);
    };
    const { hasOutbox: outbox, earlyCommit } = this;
    const options = { autopilot: false, snapshots: { trailingEntries: 0 }, confirmLink, outbox, earlyCommit };
    const stored = this.#group && (await this.database.group(this.#group.id));
    if (link !== undefined) this.#group = await host.join(shared, link, options);
    else if (stored === null) this.#group = await host.create(shared, signalingUrl, options);
    else this.#group = await host.open(shared, stored, options);
    this.group.presence.set({ name: this.#name });
    this.group.on('conflict', ({ code }) => void this.conflicts.push(code));
    this.group.on('stopped', ({ code }) => {
      if (code === 'RECOVERED' && !this.#isRecovering) this.#club.clock.after(200, () => void this.start());
    });
  }

  open(link?: string): Promise<void> {
    return this.#club.outcome(this.start(link), 20);
  }

  /** Opens the stored group in a further tab, which does not reopen it. */
  async openTab(number: number): Promise<Sayings> {
    const { database } = this;
    const host = this.#browser.openOn(new MemoryDatabase(database, this.#stores), number);
    const stored = (await database.group(this.group.id)) ?? expect.fail();
    return this.#club.outcome(host.open(shared, stored, { autopilot: false, outbox: this.hasOutbox }), 20);
  }

  /** Forces a recovery, and opens the group again once that is stored. */
  async recover(): Promise<void> {
    this.#isRecovering = true;
    await this.#club.outcome(this.group.recover({ acceptDataLoss: true }));
    this.#isRecovering = false;
    await this.open();
  }

  close(): void {
    this.#host?.close();
    this.#host = null;
  }

  /** Also frees the locks of calls that never end. */
  crash(): void {
    this.close();
    this.#browser = new TestBrowser(this.#club, this.#club.databases.push(this.database));
  }

  say(text: string): Promise<number> {
    return this.#club.outcome(this.group.propose(text));
  }

  sees(text: string): Promise<void> {
    return this.#club.until(() => this.texts.includes(text), `${this.#name} to see "${text}"`, 20);
  }

  createLink(): ReturnType<ReturnType<typeof personalLinks>['create']> {
    return this.#club.outcome(personalLinks(this.group).create());
  }
}

export class Club extends Tabs {
  async device(name: string, platform: Platform = 'browser'): Promise<Device> {
    return new Device(this, name, platform, await makeIdentity());
  }

  /** Lets the devices catch up, and closes them. */
  async leave(...devices: readonly Device[]): Promise<void> {
    await this.pass(3000);
    for (const device of devices) device.close();
    await this.pass(100);
  }
}

export interface Scene extends Readonly<Record<'ann' | 'ben' | 'di' | 'phone', Device>> {
  readonly club: Club;
  readonly link: string;
}

/** Ben and Di are editors on `platform`. Ann's phone has not opened anything yet. */
export async function openClub(platform: Platform = 'browser'): Promise<Scene> {
  const club = new Club();
  const ann = await club.device('Ann');
  const ben = await club.device('Ben', platform);
  const di = await club.device('Di', platform);
  await ann.open();
  await ann.say('first');
  for (const editor of [ben, di]) {
    await editor.open(ann.group.invite);
    await editor.sees('first');
  }
  const { link } = await ann.createLink();
  await club.pass(3000);
  return { club, ann, ben, di, link, phone: await club.device('Ann') };
}
