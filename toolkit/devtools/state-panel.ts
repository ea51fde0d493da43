/** The part of the inspector that shows the application's state, and the newest commands with their effects. */
import { CommandRecorder, type CommandRow } from './command-recorder.ts';
import type { AnyGroup } from './earlier-commands.ts';
import { element, parent, scrollArea, setChildren, setText } from './elements.ts';
import type { Change } from './state-diff.ts';
import { StateTree } from './state-tree.ts';

/** The number of changes that a command shows without being expanded. */
const shownChanges = 3;

export class StatePanel {
  readonly element: HTMLElement;
  readonly #group: AnyGroup;
  readonly #recorder: CommandRecorder;
  readonly #unsubscribe: () => void;
  readonly #tree = new StateTree('state', true);
  readonly #list = element('ol', '', 'commands');
  readonly #note = element('p', '', 'note');
  readonly #pause = element('input');
  readonly #items = new WeakMap<CommandRow, HTMLElement>();

  /** @param changed called when the panel needs a call of `draw` */
  constructor(group: AnyGroup, changed: () => void) {
    this.#group = group;
    this.#recorder = new CommandRecorder(group, changed);
    this.#unsubscribe = group.on('state', changed);
    this.#pause.type = 'checkbox';
    this.#pause.addEventListener('change', changed);
    this.element = parent('div', '', [
      parent('div', 'heading', [element('h3', 'State'), parent('label', '', [this.#pause, 'Pause'])]),
      scrollArea('State', parent('ul', 'tree', [this.#tree.element])),
      element('h3', 'Commands'),
      this.#note,
      scrollArea('Commands, newest first', this.#list),
    ]);
  }

  draw(): void {
    // Update the rows even while paused, so that the recorder releases the states.
    const rows = this.#recorder.update();
    if (this.#pause.checked) return;
    this.#tree.show(this.#group.state);
    setText(this.#note, rows.length === 0 ? 'No commands yet.' : '');
    setChildren(
      this.#list,
      rows.map((row) => this.#itemOf(row)),
    );
  }

  #itemOf(row: CommandRow): HTMLElement {
    const { index, author, command, isApplied, outcome, isOutdated } = row;
    const item =
      this.#items.get(row) ??
      parent('li', '', [
        parent('div', '', [element('b', `#${index}`), ' ', element('bdi', author, 'author'), ' ', code(command)]),
        parent('div', isApplied ? '' : 'removed', [isApplied ? 'Result: ' : 'Rejected: ', code(outcome)]),
        ...(isApplied ? this.#diffOf(row) : []),
        ...(isOutdated ? [note('From the code before the last edit.')] : []),
      ]);
    this.#items.set(row, item);
    return item;
  }

  #diffOf({ diff }: CommandRow): HTMLElement[] {
    if (diff === null) return [note('No diff: applied before the inspector opened.')];
    const lines = diff.changes.map(lineOf);
    if (!diff.isComplete) lines.push(note('The diff is too large to show in full.'));
    if (lines.length === 0) {
      const isReducer = 'apply' in this.#group.control.machine;
      return [note(isReducer ? 'No change.' : 'No change, unless the machine changes its state in place.')];
    }
    const more = lines.splice(shownChanges);
    return more.length === 0 ? lines : [...lines, parent('details', '', [element('summary', 'More changes'), ...more])];
  }

  close(): void {
    this.#recorder.close();
    this.#unsubscribe();
  }
}

const code = (text: string): HTMLElement => element('bdi', text, 'code');
const note = (text: string): HTMLElement => element('div', text, 'note');

function lineOf({ path, before, after }: Change): HTMLElement {
  if (before === null) return parent('div', 'code added', ['+ ', code(path), ': ', code(after ?? '')]);
  if (after === null) return parent('div', 'code removed', ['− ', code(path), ': ', code(before)]);
  return parent('div', 'code', ['~ ', code(path), ': ', code(before), ' → ', code(after)]);
}
