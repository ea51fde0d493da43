/** Presentation mode: the cluster fills the screen, without the site header and the menu. */
import { useCallback, useEffect, useState } from 'react';

/** In a frame, the cluster is alone in any case. */
const isEmbedded = document.documentElement.className === 'embedded';

/** @returns whether the page presents, and what begins and ends that */
export function usePresenting(): readonly [boolean, () => void] {
  const [isPresenting, setIsPresenting] = useState(false);
  useEffect(() => {
    document.documentElement.classList.toggle('embedded', isEmbedded || isPresenting);
  }, [isPresenting]);
  useEffect(() => {
    // Escape exits full screen without sending a key event to the page.
    const follow = (): void => {
      setIsPresenting(document.fullscreenElement !== null);
    };
    document.addEventListener('fullscreenchange', follow);
    return () => {
      document.removeEventListener('fullscreenchange', follow);
    };
  }, []);
  const toggle = useCallback(() => {
    setIsPresenting(!isPresenting);
    if (isPresenting) {
      if (document.fullscreenElement !== null) void document.exitFullscreen();
      return;
    }
    // Phones have no full screen, and a frame may not be allowed one. Then the page fills its window.
    if (document.fullscreenEnabled) document.documentElement.requestFullscreen().catch(() => undefined);
  }, [isPresenting]);
  return [isPresenting, toggle];
}
