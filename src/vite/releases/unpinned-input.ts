/** What the option `strict` refuses in a new release: direct uses of a clock or of randomness that nothing pins. */
import { reachedCode } from './reached-code.ts';
import { memberOf, type Reference } from './references.ts';
import { Refusal, shown } from './refusal.ts';
import { child, children, descendants, nameOf, type Node } from './syntax.ts';
import { type Part, topLevelOf } from './top-level.ts';
import type { WorkingRules } from './working-rules.ts';

const pinnable = new Set(['Date.now', 'new Date()', 'Date()', 'Math.random']);
const neverPinned = new Set(['crypto.randomUUID', 'crypto.getRandomValues', 'performance.now', 'Temporal.Now']);

function describe({ name, member, parent }: Reference): string {
  if (member !== null) return `${name}.${member}`;
  if (nameOf(child(parent, 'callee')) !== name) return name;
  if (parent?.type !== 'NewExpression') return `${name}()`;
  return child(parent, 'arguments') === undefined ? `new ${name}()` : name;
}

/** Returns the code that runs once, before a command is proposed: defaults of a schema, and `prepare` of Redux. */
function proposerCode(node: Node): Node[] {
  if (node.key === 'prepare') return [node];
  return memberOf(child(node, 'callee')) === 'default' ? children(node, 'arguments') : [];
}

function isGlobal({ module }: Part, name: string): boolean {
  const isImported = module.code.links.some(({ local }) => local === name);
  return !isImported && !topLevelOf(module).parts.some(({ names }) => names.includes(name));
}

function refuseIn(part: Part, isPinned: boolean): void {
  const exempt = new Set<Node | undefined>(descendants(part.code).flatMap(proposerCode).flatMap(descendants));
  for (const reference of part.references) {
    const use = describe(reference);
    const canBePinned = pinnable.has(use) && reference.isDeferred;
    if (!(pinnable.has(use) || neverPinned.has(use)) || (canBePinned && isPinned)) continue;
    if (exempt.has(reference.parent) || !isGlobal(part, reference.name)) continue;
    const when = reference.isDeferred ? '' : ' while it loads';
    throw new Refusal(
      `${shown(part.module.path)} is part of the rules and uses \`${use}\`${when}, which differs at each replay.`,
      canBePinned ? 'Add `pinned: true` to `defineMachine`, which makes that safe.' : '`pinned` does not cover that.',
      'You can use `context.wallTime` or `context.random` instead, or put the value into the command.',
    );
  }
}

/**
 * @param drafts the files of conversions. Only their `migrate` is replayed.
 * @throws Refusal
 */
export async function refuseUnpinnedInput(
  working: WorkingRules,
  drafts: Iterable<string>,
  isPinned: boolean,
): Promise<void> {
  const replayed = [reachedCode(await working.trace(), working.export)];
  for (const draft of drafts) replayed.push(reachedCode(await working.traceFrom(draft), 'migrate'));
  // Earlier releases are left out, because nobody can correct them.
  for (const part of replayed.flatMap(({ parts }) => parts)) refuseIn(part, isPinned);
}
