/** Browsers that share one list, and run the real page entry point in virtual time. */
import assert from 'node:assert/strict';
import type { RaftError } from '../../../../src/errors.ts';
import type { Group } from '../../../../src/group/group.ts';
import type { SignOutOptions } from '../../../../src/index.ts';
import { Dice } from '../../../../toolkit/world/dice.ts';
import { type Scheduler, SimProcess } from '../../../../toolkit/world/scheduler.ts';
import { PlainSignaling } from '../../../server-simulation/plain-signaling.ts';
import type { SimServer } from '../../../server-simulation/server.ts';
import { Network } from '../../../server-simulation/world/pipes.ts';
import { SimWebRtc } from '../../../server-simulation/world/webrtc.ts';
import { BrowserProfile } from '../browser-profile.ts';
import { hostingServer } from '../club/world.ts';
import type { PageBundle } from '../page-bundle.ts';
import { PageWindow } from '../page-window.ts';
import type * as page from './page.ts';

type Library = typeof page;
type List = Group<readonly string[], string, null>;

export interface MeetingPlan {
  readonly seed: number;
  readonly hasRoles: boolean;
  readonly hasServer: boolean;
}

export class Person {
  readonly profile: BrowserProfile;
  readonly #meeting: Meeting;
  readonly #window: PageWindow;
  #library: Library | undefined;
  #group: List | undefined;

  constructor(meeting: Meeting, name: string) {
    this.profile = new BrowserProfile(name, name);
    this.profile.computer.latencyMs = 15;
    this.#meeting = meeting;
    const process = new SimProcess(meeting.scheduler, this.profile.computer);
    this.#window = new PageWindow(this.profile, meeting.server, process, {});
  }

  get group(): List {
    return this.#group ?? assert.fail('the page has opened no group');
  }

  run<Result>(action: (library: Library) => Result | Promise<Result>): Promise<Result> {
    const call = async (): Promise<Result> => action((this.#library ??= this.#load()));
    return new Promise((resolve) => this.#window.process.later(() => resolve(call())));
  }

  #load(): Library {
    const { pages, webRtc } = this.#meeting;
    const globals = this.#window.globals({
      location: new URL('https://app.example.org/'),
      RTCPeerConnection: class {
        readonly close = (): void => undefined;
      },
      CompressionStream,
      DecompressionStream,
      TextEncoder,
      TextDecoder,
    });
    return pages.load(globals, { simplePeer: webRtc.connectIn(this.#window.process) });
  }

  /** Joins the list, or creates it. */
  async open(invite?: string): Promise<this> {
    const { plan, server, scheduler } = this.#meeting;
    this.#group = await this.run(({ createGroup, defineMachine, joinGroup }) => {
      const rules = {
        name: 'list',
        initial: [] as readonly string[],
        apply: (list: readonly string[], text: string) => ({
          state: [...list, text] as readonly string[],
          result: null,
        }),
      };
      const machine = plan.hasRoles ? defineMachine({ ...rules, may: 'editor' }) : defineMachine(rules);
      const options = { machine, [plan.hasServer ? 'server' : 'signaling']: server.address, iceServers: [] };
      return invite === undefined ? createGroup(options) : joinGroup({ ...options, invite });
    });
    await scheduler.sleep(5000);
    return this;
  }

  /** Returns to the application's list of groups. */
  async close(): Promise<void> {
    await this.run(() => this.group.close());
    await this.#meeting.scheduler.sleep(10_000);
  }

  /** Resolves with `done`, or with the code of the refusal. */
  signOut(options: SignOutOptions = { id: this.group.id }): Promise<string> {
    return this.run(({ signOut }) => signOut(options)).then(
      () => 'done',
      (error: unknown) => (error as RaftError).code,
    );
  }
}

export class Meeting {
  readonly scheduler: Scheduler;
  readonly pages: PageBundle<Library>;
  readonly plan: MeetingPlan;
  readonly server: SimServer | PlainSignaling;
  readonly webRtc: SimWebRtc;

  constructor(scheduler: Scheduler, pages: PageBundle<Library>, plan: MeetingPlan) {
    const network = new Network(scheduler, new Dice(plan.seed, 1));
    this.scheduler = scheduler;
    this.pages = pages;
    this.plan = plan;
    this.server = plan.hasServer ? hostingServer(network) : new PlainSignaling(network);
    this.webRtc = new SimWebRtc(network);
  }

  /** Returns the creator and a second member, who both have a command. */
  async pair(): Promise<readonly [Person, Person]> {
    if ('untilServing' in this.server) await this.server.untilServing();
    const ann = await new Person(this, 'ann').open();
    const ben = await new Person(this, 'ben').open(ann.group.invite);
    await ann.run(() => ann.group.propose('minutes'));
    await this.scheduler.sleep(5000);
    return [ann, ben];
  }
}
