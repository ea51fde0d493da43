/** Checks a new release for the clocks, randomness, arithmetic and date packages that a seal does not make safe. */
import { cachingPackages, cachingRefusal } from '../../machine/environment/caching-packages.ts';
import type { RunOptions } from '../../machine/environment/seal.ts';
import { CodeFlow } from './code-flow.ts';
import { findEngineDependence } from './engine-dependence.ts';
import { Origins, type Use } from './origins.ts';
import { findPinningGaps, type PinningGap, proposerCode } from './pinning-gaps.ts';
import { type ReachedCode, reachedCode } from './reached-code.ts';
import type { Reference } from './references.ts';
import { Refusal, releaseCommand, shown } from './refusal.ts';
import { child, descendants, nameOf, type Node } from './syntax.ts';
import { type Part, topLevelOf } from './top-level.ts';
import type { WorkingRules } from './working-rules.ts';

const pinnable = new Set(['Date.now', 'new Date()', 'Date()', 'Math.random', 'performance.now', 'Temporal.Now']);
const neverPinned = new Set(['crypto.randomUUID', 'crypto.getRandomValues']);

function describe({ name, member, parent }: Reference): string {
  if (member !== null) return `${name}.${member}`;
  if (nameOf(child(parent, 'callee')) !== name) return name;
  if (parent?.type !== 'NewExpression') return `${name}()`;
  return child(parent, 'arguments') === undefined ? `new ${name}()` : name;
}

function isGlobal({ module }: Part, name: string): boolean {
  const isImported = module.code.links.some(({ local }) => local === name);
  return !isImported && !topLevelOf(module).parts.some(({ names }) => names.includes(name));
}

function directUsesIn(part: Part): Use[] {
  return part.references
    .map((reference) => ({ reference, name: describe(reference) }))
    .filter(({ reference, name }) => (pinnable.has(name) || neverPinned.has(name)) && isGlobal(part, reference.name))
    .map(({ reference, name }) => ({
      name,
      isImported: false,
      node: reference.parent,
      isDeferred: reference.isDeferred,
    }));
}

/** A seal replaces `Now` in the global `Temporal`. A polyfill exports another object, at least in some browsers. */
function temporalClocksIn(part: Part, origins: Origins): Use[] {
  const uses = origins.usesIn(part).filter(({ name }) => /^Temporal\.Now($|\.)/.test(name));
  return uses.map((use) => ({ ...use, name: 'Temporal.Now' }));
}

const pinningAdvice =
  'Remove `pinned: false` from `defineMachine`, so that `apply` gets the same value at each replay. That does not ' +
  'help in `initial`, `due` or a comparator, and does not make the time a unique id.';

/** @param gaps they have advice of their own, because pinning is no remedy for them */
function refuseIn(part: Part, origins: Origins, isPinned: boolean, gaps: readonly PinningGap[]): void {
  const exempt = new Set<Node | undefined>(descendants(part.code).flatMap(proposerCode).flatMap(descendants));
  for (const { name: use, isImported, node, isDeferred } of [
    ...directUsesIn(part),
    ...temporalClocksIn(part, origins),
  ]) {
    const canBePinned = pinnable.has(use) && isDeferred && !isImported;
    if ((canBePinned && isPinned) || exempt.has(node)) continue;
    const when = isDeferred ? '' : ' while it loads';
    const problem = `${shown(part.module.path)} is part of the rules and uses \`${use}\`${when}, which differs at each replay.`;
    const texts = gaps.map(({ text }) => text);
    if (gaps.some((gap) => gap.part === part && gap.use === use)) throw new Refusal(problem, ...texts);
    throw new Refusal(
      problem,
      canBePinned
        ? pinningAdvice
        : `The group's seal does not cover that${isImported ? ', only the built-in `Temporal`' : ''}.`,
      'You can use `context.wallTime` or `context.random` instead, or put the value into the command.',
      ...texts,
    );
  }
}

/** @param drafts the files of conversions. Only their `migrate` is replayed. */
async function replayedCode(working: WorkingRules, drafts: Iterable<string>): Promise<ReachedCode[]> {
  const replayed = [reachedCode(await working.trace(), working.export)];
  for (const draft of drafts) replayed.push(reachedCode(await working.traceFrom(draft), 'migrate'));
  // Earlier releases are left out, because nobody can correct them.
  return replayed;
}

const zoneCacheAdvice =
  "The rules use @internationalized/date, which caches the user's time zone. With `utc`, a browser in a zone that the " +
  "rules name then computes wrong times, and the page can take UTC for the user's zone. Unless you have done so, call " +
  '`setLocalTimeZone(new Intl.DateTimeFormat().resolvedOptions().timeZone)` of that package in the first module that ' +
  'the page imports. That needs version 3.12 or later. See "Date libraries" in docs/guides/determinism.md.';

function usesPackage({ externals }: ReachedCode, name: string): boolean {
  return externals.some(
    ({ target, link }) => target.kind === 'package' && target.record.name === name && link.imported !== '',
  );
}

/**
 * Refuses the uses that a seal does not make safe, and returns warnings about those that need only care.
 * @param options how the machine runs under a seal
 * @throws Refusal
 */
export async function checkUnpinnedInput(
  working: WorkingRules,
  drafts: Iterable<string>,
  options: RunOptions,
): Promise<string[]> {
  const replayed = await replayedCode(working, drafts);
  const flows = replayed.map((code) => new CodeFlow(code));
  const found = flows.flatMap(findPinningGaps);
  // A draft can share a helper with the rules.
  const gaps = found.filter(({ text }, i) => found.findIndex((other) => other.text === text) === i);
  for (const { linker, parts } of replayed) {
    const origins = new Origins(linker);
    for (const part of parts) refuseIn(part, origins, options.pinned, gaps);
  }
  const used = cachingPackages.filter((name) => replayed.some((code) => usesPackage(code, name)));
  const refused = [
    ...gaps.map(({ text }) => text),
    ...new Set(flows.flatMap(findEngineDependence)),
    ...(options.region === 'group' ? used.map(cachingRefusal) : []),
  ];
  if (refused.length > 0) throw new Refusal('Nothing was released:', ...refused, `Then run ${releaseCommand} again.`);
  return options.region === 'utc' && used.includes('@internationalized/date') ? [`Warning: ${zoneCacheAdvice}`] : [];
}
