/** Tracks the groups that a member's page has opened, in any frame, and selects the one under test. */
import { EventEmitter, once } from 'node:events';
import type { Frame, Page } from 'playwright';
import { callOptions, integerInRange, text, type Validator } from '../../src/arguments.ts';
import type { GroupId } from '../../src/ids.ts';
import type { ReportedGroup } from './pages/protocol.ts';

/** Identifies the group under test in a page that opens several. All given fields must match. */
export interface GroupSelector {
  /** The `name` of the group's machine. */
  readonly machine?: string;
  /** The name of the frame that opens the group, or a part of its URL. */
  readonly frame?: string;
  /** The position among the matching groups, in the order in which the page first opens them, starting at 0. */
  readonly index?: number;
}

export const validateSelector: Validator = callOptions<GroupSelector>({
  machine: text(2000),
  frame: text(2000),
  index: integerInRange(0),
});

/** A group, and the frame that has opened it. */
export interface PageGroup extends ReportedGroup {
  readonly frame: Frame;
}

export interface PageGroupsInit {
  readonly selector: GroupSelector;
  /** The name of the test's machine. Its groups are preferred, but a test may pass a machine only for its types. */
  readonly preferredMachine: string | undefined;
  /** Returns whether another member has opened the group too. */
  readonly isShared: (id: GroupId) => boolean;
}

/**
 * The groups of one member. The candidates are those that match the selector. If there are several, those of the
 * test's machine take
 * precedence, then open ones, and then those that other members have opened too.
 */
export class PageGroups {
  readonly #init: PageGroupsInit;
  readonly #changes = new EventEmitter().setMaxListeners(0);
  /** The groups of the page's current documents, in the order in which they were opened. */
  #groups: readonly PageGroup[] = [];
  readonly #everOpened = new Set<GroupId>();

  constructor(init: PageGroupsInit) {
    this.#init = init;
  }

  /** Replaces the groups of a frame. A new document reports an empty list. */
  report(frame: Frame, groups: readonly ReportedGroup[]): void {
    const others = this.#groups.filter((group) => group.frame !== frame && !group.frame.isDetached());
    const reported = groups.map((group) => ({ ...group, frame }));
    this.#groups = [...others, ...reported].sort((one, other) => one.openedAt - other.openedAt);
    for (const { id } of groups) this.#everOpened.add(id);
    this.#changes.emit('change');
  }

  /** Starts to track a new page of the member. */
  watch(page: Page): void {
    this.#groups = [];
    page.once('close', () => this.#changes.emit('change'));
  }

  /** Resolves when a frame has reported its groups, or the page has closed. */
  async changed(): Promise<void> {
    await once(this.#changes, 'change');
  }

  hasOpened(id: GroupId): boolean {
    return this.#everOpened.has(id);
  }

  /** The groups that may be the one under test, oldest first. */
  get candidates(): readonly PageGroup[] {
    const { selector, preferredMachine, isShared } = this.#init;
    let groups = this.#groups.filter((group) => !group.frame.isDetached() && matches(group, selector));
    if (selector.index !== undefined) {
      const id = [...new Set(groups.map((group) => group.id))][selector.index];
      groups = groups.filter((group) => group.id === id);
    }
    groups = preferring(groups, ({ machine }) => machine === preferredMachine);
    groups = preferring(groups, ({ isClosed }) => !isClosed);
    return preferring(groups, ({ id }) => isShared(id));
  }

  /** Describes the group that the member waits for. */
  get wanted(): string {
    const { selector } = this.#init;
    return Object.keys(selector).length === 0 ? 'a group' : `the group ${JSON.stringify(selector)}`;
  }

  /** Lists the page's groups for a message. */
  describe(): string {
    const lines = this.#groups.map(({ machine, frame }) => {
      const place = frame.parentFrame() === null ? '' : ` in the frame ${frame.name() || withoutFragment(frame.url())}`;
      return `"${machine}"${place}`;
    });
    return lines.length === 0 ? 'no group' : `groups of these machines: ${lines.join(', ')}`;
  }
}

function matches({ machine, frame }: PageGroup, selector: GroupSelector): boolean {
  if (selector.machine !== undefined && selector.machine !== machine) return false;
  if (selector.frame === undefined) return true;
  // The top-level page has no name, and its URL may mention the frame's.
  if (frame.parentFrame() === null) return false;
  return frame.name() === selector.frame || withoutFragment(frame.url()).includes(selector.frame);
}

/** Removes the fragment, which contains the invite. */
function withoutFragment(url: string): string {
  return url.replace(/#.*/, '');
}

/** Returns the preferred groups, or all if none is preferred. */
function preferring(groups: PageGroup[], isPreferred: (group: PageGroup) => boolean): PageGroup[] {
  return groups.some(isPreferred) ? groups.filter(isPreferred) : groups;
}
