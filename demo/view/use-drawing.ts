/** Keeps a canvas drawing up to date, also when the canvas is resized or the theme changes. */
import { type RefObject, useEffect, useRef } from 'react';

/** @param draw is called after each rendering, too */
export function useDrawing(canvas: RefObject<HTMLCanvasElement | null>, draw: () => void): void {
  const newest = useRef(draw);
  useEffect(() => {
    newest.current = draw;
    draw();
  });
  useEffect(() => {
    const again = (): void => {
      newest.current();
    };
    const sizes = new ResizeObserver(again);
    if (canvas.current !== null) sizes.observe(canvas.current);
    const theme = matchMedia('(prefers-color-scheme: dark)');
    theme.addEventListener('change', again);
    return () => {
      sizes.disconnect();
      theme.removeEventListener('change', again);
    };
  }, [canvas]);
}
