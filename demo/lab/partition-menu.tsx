/** The menu of network partitions. */
import type { NodeId } from 'flotilla';
import type { ReactElement } from 'react';
import { Button, Menu, MenuItem, MenuTrigger, Popover } from 'react-aria-components';
import type { ClusterAction } from '../../toolkit/simulation/cluster-actions.ts';
import type { Picture } from '../../toolkit/trace/picture.ts';
import { leaderOf } from '../view/timeline.ts';
import type { Player } from './player.ts';

interface Division {
  readonly label: string;
  readonly actions: (picture: Picture) => readonly ClusterAction[];
}

/** The leader first. */
function inOrder(picture: Picture): readonly NodeId[] {
  const leader = leaderOf(picture);
  const voters = leader?.voters ?? [...picture.members.keys()];
  return voters.toSorted((one, other) => Number(other === leader?.id) - Number(one === leader?.id));
}

/** Puts the leader and the given number of other members on one side. */
const withLeader =
  (others: (voters: number) => number) =>
  (picture: Picture): readonly ClusterAction[] => {
    const voters = inOrder(picture);
    return [{ kind: 'part', side: voters.slice(0, 1 + others(voters.length)) }];
  };

const divisions: Readonly<Record<string, Division>> = {
  'leader-alone': { label: 'Isolate the leader', actions: withLeader(() => 0) },
  minority: { label: 'Leader in the minority', actions: withLeader((voters) => Math.floor((voters - 3) / 2)) },
  majority: { label: 'Leader in the majority', actions: withLeader((voters) => Math.floor(voters / 2)) },
  halves: { label: 'Two halves', actions: withLeader((voters) => Math.ceil(voters / 2) - 1) },
  bridge: {
    label: 'Two halves, bridged by one member',
    actions: (picture) => {
      const [bridge, ...others] = inOrder(picture).toReversed();
      const half = others.slice(0, Math.ceil(others.length / 2));
      const rest = others.filter((id) => !half.includes(id) && id !== bridge);
      return half.flatMap((from) =>
        rest.flatMap((to) => [{ kind: 'cut', from, to } as const, { kind: 'cut', from: to, to: from } as const]),
      );
    },
  },
  deaf: {
    label: 'The leader can send but not receive',
    actions: (picture) => {
      const [leader, ...others] = inOrder(picture);
      return leader === undefined ? [] : others.map((from) => ({ kind: 'cut', from, to: leader }) as const);
    },
  },
  heal: { label: 'Heal all links', actions: () => [{ kind: 'heal-all' }] },
};

/** A division replaces the cuts that there are. Added to them, it would not be what its label says. */
function divide(picture: Picture, division: Division): readonly ClusterAction[] {
  const hasCuts = [...picture.links.values()].some(({ isCut }) => isCut);
  const actions = division.actions(picture);
  return hasCuts && division !== divisions.heal ? [{ kind: 'heal-all' }, ...actions] : actions;
}

export function PartitionMenu({ player }: { readonly player: Player }): ReactElement {
  return (
    <MenuTrigger>
      <Button>Partition</Button>
      <Popover className="popover">
        <Menu className="menu">
          {Object.entries(divisions).map(([key, division]) => (
            <MenuItem
              key={key}
              id={key}
              className="menu-item"
              onAction={() => void player.act(...divide(player.frame.picture, division))}
            >
              {division.label}
            </MenuItem>
          ))}
        </Menu>
      </Popover>
    </MenuTrigger>
  );
}
