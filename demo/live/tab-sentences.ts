/** Tells a visitor what closing each of her tabs would do. */
import type { TabLayout } from './cluster-tabs.ts';

export interface ClusterFacts {
  /** The names of all voters, including those on other devices. */
  readonly voters: readonly string[];
  /** The members that the page has drawn. One that is starting may be missing. */
  readonly drawn: readonly string[];
  readonly running: readonly string[];
  readonly leader: string | null;
}

const list = new Intl.ListFormat('en-GB');

export const heldBy = ({ holders }: TabLayout, tab: number): string[] =>
  Object.keys(holders)
    .filter((name) => holders[name] === tab)
    .sort();

const isDrawn = ({ holders }: TabLayout, drawn: readonly string[]): boolean =>
  Object.keys(holders).every((name) => drawn.includes(name));

function keepsMajority(layout: TabLayout, tab: number, { voters, running }: ClusterFacts): boolean {
  const left = voters.filter((name) => running.includes(name) && layout.holders[name] !== tab);
  return 2 * left.length > voters.length;
}

/** Describes a tab's members and, while there is a leader and another tab, the effect of closing it. */
export function describeTab(layout: TabLayout, tab: number, facts: ClusterFacts): string {
  const { leader, voters, drawn } = facts;
  const isKnown = leader !== null && isDrawn(layout, drawn);
  const names = heldBy(layout, tab).map((name) => {
    if (name === leader) return `${name} (the leader)`;
    return !isKnown || voters.includes(name) ? name : `${name} (a learner)`;
  });
  const holds = `holds ${names.length === 0 ? 'no member' : list.format(names)}.`;
  if (!isKnown || layout.tabs.length !== 2) return holds;
  if (!keepsMajority(layout, tab, facts)) return `${holds} Close it, and commits stop: the rest is no majority.`;
  return `${holds} Close it, and ${layout.holders[leader] === tab ? 'the others elect a leader' : 'commits continue'}.`;
}

/** Says what to try next, or what is about to happen. */
export function describeNextStep(layout: TabLayout, facts: ClusterFacts, now: number): string {
  const { tabs, own, holders, returns } = layout;
  const absent = Object.keys(returns).sort();
  if (absent.length > 0) {
    const seconds = Math.max(1, Math.ceil((Math.min(...Object.values(returns)) - now) / 1000));
    return `${list.format(absent)} went down with a closed tab, and will restart in an open one in ${seconds} s.`;
  }
  if (!isDrawn(layout, facts.drawn)) return 'The members are starting…';
  if (facts.leader === null) return 'There is no leader right now.';
  const leading = holders[facts.leader];
  if (tabs.length === 1) return 'Add two tabs, and each takes a voter. Then close the leader’s.';
  if (tabs.length === 2) return 'Add a third tab, and you can close any one of them.';
  if (leading === undefined) return `The leader, ${facts.leader}, is on another device.`;
  const name = leading === own ? 'this tab' : `tab ${leading}`;
  return keepsMajority(layout, leading, facts)
    ? `Close ${name}, which has the leader, and watch the others elect a new one.`
    : `Without ${name}, which has the leader, too few voters would be running for an election.`;
}
