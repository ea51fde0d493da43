/** Lets a visitor break a rule, and shows a short run in which that does harm. */
import { type ReactElement, useEffect, useRef, useState } from 'react';
import { Button, Menu, MenuItem, MenuTrigger, Popover } from 'react-aria-components';
import { brokenRules } from './broken-rules.ts';
import type { Player } from './player.ts';
import type { SearchState } from './protocol.ts';

/** The landing page links here. */
const address = '#break';

export function RuleBreaker({ player }: { readonly player: Player }): ReactElement {
  const { search, progress } = useRuleSearch(player);
  return (
    <>
      <MenuTrigger defaultOpen={location.hash === address}>
        <Button>Break a rule</Button>
        <Popover className="popover">
          <Menu className="menu" onAction={(key) => search(String(key))}>
            {brokenRules.map(({ mutant, description }) => (
              <MenuItem key={mutant} id={mutant} className="menu-item">
                {description}
              </MenuItem>
            ))}
          </Menu>
        </Popover>
      </MenuTrigger>
      {progress}
    </>
  );
}

interface RuleSearch {
  /** Searches for a run in which a broken rule does harm, and plays it. */
  readonly search: (mutant: string) => void;
  /** The state of the search, with a button that stops it. */
  readonly progress: ReactElement;
}

export function useRuleSearch(player: Player): RuleSearch {
  const [state, setState] = useState<(SearchState & { readonly mutant: string }) | null>(null);
  const isWanted = useRef<boolean>(true);
  const search = (mutant: string): void => {
    isWanted.current = true;
    void player.search(mutant, (progress) => {
      if (isWanted.current) setState({ ...progress, mutant });
      return isWanted.current;
    });
  };
  // A run that is found later would replace the lesson or task that the visitor has opened since.
  useEffect(
    () => () => {
      isWanted.current = false;
    },
    [],
  );
  const progress = (
    <>
      {state !== null && !state.isOver && (
        <span className="search" role="status">
          {state.found === null
            ? `Searching for a run that violates safety: ${state.runs} tried`
            : `Found one. Shrinking it: ${state.found.run.actions.length} steps left`}{' '}
          <Button
            onPress={() => {
              isWanted.current = false;
              setState(null);
            }}
          >
            Stop
          </Button>
        </span>
      )}
      {state?.isOver === true && state.found === null && (
        <span className="search" role="status">
          No safety violation in {state.runs} runs. Try again to search different runs.
        </span>
      )}
    </>
  );
  return { search, progress };
}
