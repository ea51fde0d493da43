/** The colours of the page, for drawings on a canvas. They change with the theme; `shared/palette.css` has them. */
const names = ['ink', 'quiet', 'line', 'bad', 'warn', 'good', 'sea', 'card', 'on-term'] as const;

export type Palette = Readonly<Record<(typeof names)[number], string>> & {
  /** The colour of a term. */
  readonly term: (term: number) => string;
};

export function paletteOf(element: Element): Palette {
  const style = getComputedStyle(element);
  const read = (name: string): string => style.getPropertyValue(`--${name}`);
  const colours = Object.fromEntries(names.map((name) => [name, read(name)])) as Record<(typeof names)[number], string>;
  // Read once: a drawing asks hundreds of times.
  const terms = Array.from({ length: 6 }, (_, i) => read(`term-${i}`));
  return { ...colours, term: (term) => terms[term % 6] ?? '' };
}

/** Pixels of the type of the page, which grows with the screen. */
export const typeSize = (): number => Number.parseFloat(getComputedStyle(document.documentElement).fontSize);

/** Returns the size in pixels below which no text may be drawn; 0 unless the page is projected. */
export const leastTypeSize = (): number =>
  Number.parseFloat(getComputedStyle(document.documentElement).getPropertyValue('--least-type')) || 0;

/** Makes a canvas as sharp as the screen, and empties it. Lengths are those of CSS. */
export function cleared(canvas: HTMLCanvasElement): CanvasRenderingContext2D | null {
  const { clientWidth, clientHeight } = canvas;
  const context = canvas.getContext('2d');
  const width = Math.round(clientWidth * devicePixelRatio);
  const height = Math.round(clientHeight * devicePixelRatio);
  if (canvas.width !== width || canvas.height !== height) Object.assign(canvas, { width, height });
  context?.setTransform(devicePixelRatio, 0, 0, devicePixelRatio, 0, 0);
  context?.clearRect(0, 0, clientWidth, clientHeight);
  return context;
}
