/** A club whose shared tablet changes its user in each way that needs no confirmation, in virtual time. */
import { expect } from 'vitest';
import { peopleOf, personalLinks } from '../../src/group/personal-links.ts';
import { defineMachine } from '../../src/machine/define/reducer.ts';
import type { SomeGroup } from '../../src/sync/context.ts';
import { formsOf } from '../../src/sync/tracker.ts';
import type { SyncOptions } from '../../src/sync/types.ts';
import { SplitWorld, type User, type WorldOptions } from '../features/recovery/split-world.ts';
import type { List, Tabs } from '../host/tabs.ts';
import { KeptDatabase } from './kept-database.ts';
import { TrackedView } from './tracked-view.ts';
import { VirtualPages } from './virtual-page.ts';

interface Context {
  readonly author: { readonly id: string };
}

/** Each entry is a text and its author's id. A text is accepted once, unless `drop TEXT` has removed it. */
function apply(state: string[], text: string, { author }: Context): { state: string[]; result: number } {
  if (text.startsWith('drop ')) return { state: state.filter((entry) => !entry.startsWith(text.slice(5))), result: 0 };
  if (state.some((entry) => entry.startsWith(`${text} by `))) throw new Error('taken');
  return { state: [...state, `${text} by ${author.id}`], result: 0 };
}

const rules = { name: 'club', initial: [] as string[], may: 'editor', apply } as const;
export const firstRules: SplitWorld['machine'] = defineMachine({
  ...rules,
  apply(state: string[], text: string, context: Context) {
    if (text === 'dog') throw new Error('no dogs');
    return apply(state, text, context);
  },
});

/** The first rules refuse `dog`, and cannot express `new`. */
export const secondRules: SplitWorld['machine'] = defineMachine({
  ...rules,
  version: 2,
  previous: firstRules,
  migrate: (state: string[]) => state,
  migrateCommand: (text: string) => text,
  revertCommand: (text: string) => (text === 'new' ? undefined : text),
});

export const idOf = ({ group }: Pick<User, 'group'>): string => group.me?.id ?? expect.fail('no user');

/** A page with a field and a form. */
export class ClubView extends TrackedView {
  readonly field: ReturnType<TrackedView['sync']['draft']>;
  readonly form: ReturnType<ReturnType<typeof formsOf>['of']>;

  constructor(tabs: Tabs, group: List, options: SyncOptions<string[], string, number>, pages: VirtualPages) {
    super(tabs, group, { drafts: { command: ({ text }) => text }, ...options }, pages);
    this.field = this.sync.draft('note');
    this.form = formsOf(group as unknown as SomeGroup, this.page).of('entry', {
      initial: { text: '' },
      edit: (text) => ({ text }),
    });
  }

  get typed(): readonly unknown[] {
    return [this.field.getSnapshot() ?? '', this.form.getSnapshot().text];
  }

  type(text: string): void {
    this.field.type(text);
    this.form.set({ text });
  }
}

export class Club {
  readonly world: SplitWorld;
  readonly tabs: Tabs;
  readonly ann: User;
  readonly ben: User;
  /** It has joined as Cy. */
  readonly tablet: User;
  readonly ids: Readonly<Record<'ben' | 'cy', string>>;
  /** The tablet's pages. */
  readonly pages: VirtualPages = new VirtualPages();

  private constructor(world: SplitWorld, ann: User, ben: User, tablet: User) {
    this.world = world;
    this.tabs = world.tabs;
    this.ann = ann;
    this.ben = ben;
    this.tablet = tablet;
    this.ids = { ben: idOf(ben), cy: idOf(tablet) };
  }

  static async meet({ options, ...others }: WorldOptions = {}): Promise<Club> {
    const confirming = { confirmLink: () => true, ...options };
    const world = new SplitWorld({ machine: firstRules, Database: KeptDatabase, options: confirming, ...others });
    async function join(name: string): Promise<User> {
      const user = await world.user(name);
      (await user.open()).presence.set({ name });
      await world.tabs.pass(5000);
      return user;
    }
    return new Club(world, await join('Ann'), await join('Ben'), await join('Cy'));
  }

  view(options: SyncOptions<string[], string, number> = {}, group: List = this.tablet.group): ClubView {
    return new ClubView(this.tabs, group, options, this.pages);
  }

  /** Each leaves after the others have stopped counting on the one before. */
  async leave(...users: readonly User[]): Promise<void> {
    for (const user of users) {
      user.leave();
      await this.tabs.pass(15_000);
    }
  }

  async bensLink(): Promise<string> {
    return (await this.tabs.outcome(personalLinks(this.ben.group).create())).link;
  }

  /**
   * Leaves the tablet open and alone, as Ben. Ann has been away since before that switch.
   * @param withBen what the tablet does while Ben's other browser is still online
   */
  async switchUnseen(withBen?: (group: List) => Promise<void>, link?: string): Promise<void> {
    const { tabs, tablet } = this;
    tablet.link = link ?? (await this.bensLink());
    await this.leave(this.ann);
    const group = await tablet.open();
    await tabs.until(() => Boolean(peopleOf(group)?.userSwitch()), 'the offer');
    const done = (): Promise<void> => Promise.resolve();
    const steps = { beforeLeaving: done, discardWork: done, afterLeaving: () => undefined };
    await tabs.outcome(peopleOf(group)?.userSwitch()?.run(steps) ?? expect.fail());
    tablet.link = undefined;
    await withBen?.(await tablet.open());
    await this.leave(tablet, this.ben);
    await tablet.open();
    expect(idOf(tablet)).toBe(this.ids.ben);
  }

  /** Ann recovers alone. The tablet learns of that, and is opened again, still with Ben's state. */
  async recover(machine?: SplitWorld['machine']): Promise<void> {
    const { tabs, ann, tablet } = this;
    tablet.leave();
    await tabs.outcome((await ann.open()).recover({ acceptDataLoss: true }));
    await ann.open(machine);
    const group = await tablet.open(machine);
    await tabs.until(() => group.status().stopped?.code === 'RECOVERED', 'the stop');
    await tablet.open(machine);
  }

  /** Ann removes Cy while the tablet is closed. The tablet then opens a link, still with Cy's state. */
  async openAfterRemoval(link: () => Promise<string>, machine?: SplitWorld['machine']): Promise<void> {
    const { tabs, ann, tablet } = this;
    await this.leave(tablet);
    await tabs.outcome(ann.group.users.remove(this.ids.cy));
    tablet.link = await tabs.outcome(link());
    await tablet.open(machine);
    expect(idOf(tablet)).toBe(this.ids.cy);
  }

  /** Waits until the tablet is another user than `former`, and has no pending command. */
  async untilChanged(former: string): Promise<void> {
    const { group } = this.tablet;
    const isRunning = (): boolean => group.status().phase === 'running' && group.pending.length === 0;
    await this.tabs.until(() => (group.me?.id ?? former) !== former && isRunning(), 'another user', 20);
    await this.tabs.pass(5000);
  }
}
