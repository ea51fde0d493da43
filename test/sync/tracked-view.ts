/** What a user sees of a tracked group, and the buttons that they press, in virtual time. */
import { expect } from 'vitest';
import type { Group } from '../../src/group/group.ts';
import type { SomeGroup, SomeOptions } from '../../src/sync/context.ts';
import { trackerOf } from '../../src/sync/tracker.ts';
import type { SyncNotice, SyncOptions, SyncStatus, SyncTracker } from '../../src/sync/types.ts';
import { ProcessClock } from '../../toolkit/world/process-clock.ts';
import type { Tabs } from '../host/tabs.ts';
import { type VirtualPage, VirtualPages } from './virtual-page.ts';

export class TrackedView<State = string[], Command = string, Result = number> {
  readonly page: VirtualPage;
  readonly sync: SyncTracker<unknown>;
  /** Every state that a subscriber has received. */
  readonly states: SyncStatus['state'][] = [];
  reopenings = 0;
  readonly #tabs: Tabs;

  constructor(
    tabs: Tabs,
    group: Group<State, Command, Result>,
    options: NoInfer<SyncOptions<State, Command, Result>> = {},
    browser: VirtualPages = new VirtualPages(),
  ) {
    this.#tabs = tabs;
    this.page = browser.open(new ProcessClock(tabs.clock.queue));
    const all = { noun: 'list', describe: String, reopen: () => this.reopenings++, ...options };
    this.sync = trackerOf(group as unknown as SomeGroup, all as SomeOptions, this.page);
    this.sync.subscribe(({ state }) => this.states.push(state));
  }

  get state(): SyncStatus['state'] {
    return this.sync.getSnapshot().state;
  }

  get text(): string {
    return this.sync
      .getSnapshot()
      .notices.map(({ text }) => text)
      .join('\n');
  }

  get buttons(): string[] {
    return this.sync.getSnapshot().notices.flatMap(({ actions }) => actions.map(({ label }) => label));
  }

  get choices(): NonNullable<SyncNotice['choices']> {
    return this.sync.getSnapshot().notices.flatMap(({ choices = [] }) => choices);
  }

  async shows(words: string): Promise<void> {
    const deadline = this.#tabs.clock.now() + 60_000;
    const all = (): string => [this.text, ...this.buttons].join('\n');
    await this.#tabs.until(() => all().includes(words) || this.#tabs.clock.now() > deadline, words, 20);
    expect(all()).toContain(words);
  }

  /** Resolves with the sentence of a failure. */
  press(button: string, ...ticked: string[]): Promise<string | undefined> {
    const actions = this.sync.getSnapshot().notices.flatMap((notice) => notice.actions);
    const action = actions.find(({ label }) => label === button) ?? expect.fail(`no "${button}" below: ${this.text}`);
    return this.#tabs.outcome(
      action.run(this.choices.filter(({ label }) => ticked.includes(label)).map(({ id }) => id)),
    );
  }
}
