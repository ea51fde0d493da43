import { useEffect, useReducer } from 'react';
import { flushSync } from 'react-dom';
import { beforeFrame, keepDoing } from '../view/pace.ts';

/** Renders the component for each frame of the screen, as far as that leaves CPU time for the members. */
export function useRedrawing(prepare: () => void): void {
  const [, redraw] = useReducer((count: number) => count + 1, 0);
  useEffect(
    () =>
      keepDoing(() => {
        prepare();
        flushSync(redraw);
      }, beforeFrame),
    [prepare],
  );
}
