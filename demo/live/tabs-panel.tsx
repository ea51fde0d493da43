/** Shows which members each tab holds, and invites the visitor to close the leader's. */
import { type ReactElement, useEffect } from 'react';
import type { Picture } from '../../toolkit/trace/picture.ts';
import { leaderOf } from '../view/timeline.ts';
import type { TabLayout } from './cluster-tabs.ts';
import { describeNextStep, describeTab, heldBy } from './tab-sentences.ts';

interface TabsPanelProps {
  readonly layout: TabLayout;
  readonly picture: Picture;
}

export function TabsPanel({ layout, picture }: TabsPanelProps): ReactElement {
  const { own, tabs } = layout;
  const leader = leaderOf(picture);
  const facts = {
    voters: leader?.voters ?? [],
    drawn: [...picture.members.keys()],
    running: [...picture.members.values()].flatMap(({ id, condition }) => (condition === 'running' ? id : [])),
    leader: leader?.id ?? null,
  };
  const held = heldBy(layout, own);
  const crown = facts.leader !== null && held.includes(facts.leader) ? '👑 ' : '';
  const title = tabs.length === 1 ? 'Flotilla live' : `${crown}Tab ${own}: ${held.join(' ')} · Flotilla live`;
  useEffect(() => {
    document.title = title;
  }, [title]);
  return (
    <section className="panel cluster-tabs" aria-label="Tabs">
      <ul>
        {tabs.map((tab) => (
          <li key={tab}>
            <strong>{tab !== own ? `Tab ${tab}` : tabs.length === 1 ? 'This tab' : `Tab ${tab} (this one)`}</strong>{' '}
            {describeTab(layout, tab, facts)}
          </li>
        ))}
      </ul>
      <p>{describeNextStep(layout, facts, Date.now())}</p>
    </section>
  );
}
