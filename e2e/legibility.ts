/** Measures the text of a page as it is rendered, in HTML, SVG and canvases, to find what a projector cannot show. */
import type { Frame, Page } from 'playwright/test';

/** A piece of rendered text. Lengths are in CSS pixels of its frame. */
interface RenderedText {
  readonly text: string;
  readonly size: number;
  readonly left: number;
  readonly right: number;
  /** The vertical centre. */
  readonly middle: number;
}

type WatchedCanvas = HTMLCanvasElement & { drawnTexts?: RenderedText[] };

/** Makes each canvas remember the text that was drawn since it was last cleared. Call it before the page loads. */
export async function watchCanvasText(page: Page): Promise<void> {
  await page.addInitScript(() => {
    const Context = CanvasRenderingContext2D;
    Context.prototype.clearRect = new Proxy(Reflect.get(Context.prototype, 'clearRect'), {
      apply(clear, context: CanvasRenderingContext2D, area: unknown[]) {
        (context.canvas as WatchedCanvas).drawnTexts = [];
        Reflect.apply(clear, context, area);
      },
    });
    Context.prototype.fillText = new Proxy(Reflect.get(Context.prototype, 'fillText'), {
      apply(fill, context: CanvasRenderingContext2D, given: [string, number, number, number?]) {
        const [text, x, y, maxWidth = Number.POSITIVE_INFINITY] = given;
        const matrix = new DOMMatrix().scale(1 / devicePixelRatio).multiply(context.getTransform());
        const origin = matrix.transformPoint({ x, y });
        const size = matrix.a * Number(/([\d.]+)px/.exec(context.font)?.[1]);
        const width = matrix.a * Math.min(maxWidth, context.measureText(text).width);
        const left = context.textAlign === 'center' ? origin.x - width / 2 : origin.x;
        const middle = context.textBaseline === 'middle' ? origin.y : origin.y - size / 3;
        (context.canvas as WatchedCanvas).drawnTexts?.push({ text, size, left, right: left + width, middle });
        Reflect.apply(fill, context, given);
      },
    });
  });
}

/** Runs in the page. */
function renderedTexts(root: Element): RenderedText[] {
  const texts: RenderedText[] = [];
  for (const element of root.querySelectorAll('*')) {
    if (!element.checkVisibility({ visibilityProperty: true }) || element.closest('.for-readers, h1, title')) continue;
    const box = element.getBoundingClientRect();
    for (const { text, size, left, right, middle } of (element as WatchedCanvas).drawnTexts ?? [])
      texts.push({ text, size, left: box.left + left, right: box.left + right, middle: box.top + middle });
    const matrix = element instanceof SVGGraphicsElement ? element.getScreenCTM() : null;
    const scale = matrix === null ? 1 : Math.hypot(matrix.a, matrix.b);
    const size = scale * Number.parseFloat(getComputedStyle(element).fontSize);
    // Generated content and the values of controls have a size, but no position to measure.
    const nowhere = { left: Number.NaN, right: Number.NaN, middle: Number.NaN };
    if (element.matches('select, input[type=number]')) texts.push({ text: element.tagName, size, ...nowhere });
    for (const pseudo of ['::before', '::after']) {
      const { content, fontSize } = getComputedStyle(element, pseudo);
      if (/^".+"$/.test(content)) texts.push({ text: content, size: Number.parseFloat(fontSize), ...nowhere });
    }
    for (const node of element.childNodes) {
      if (!(node instanceof Text) || node.data.trim() === '') continue;
      const range = new Range();
      range.selectNode(node);
      for (const { left, right, top, height } of range.getClientRects()) {
        const middle = top + height / 2;
        // Text that has scrolled out of its panel overlaps nothing.
        const isScrolledAway =
          matrix === null && [left + 1, right - 1].some((x) => !element.contains(document.elementFromPoint(x, middle)));
        texts.push({ text: node.data, size, ...(isScrolledAway ? nowhere : { left, right, middle }) });
      }
    }
  }
  return texts;
}

/** Capital letters are about this high, relative to the font size. */
const capHeight = 0.75;

const overlap = (one: RenderedText, other: RenderedText): boolean =>
  Math.min(one.right, other.right) - Math.max(one.left, other.left) > 1 &&
  Math.abs(one.middle - other.middle) < (capHeight * (one.size + other.size)) / 2;

/** Lists the texts within `selector` that are smaller than 16 pixels, and those that overlap. */
export async function illegibleTexts(frame: Frame, selector: string): Promise<readonly string[]> {
  const texts = await frame.locator(selector).evaluate(renderedTexts);
  return texts.flatMap((one, i) => [
    ...(one.size < 15.99 ? [`"${one.text}" is ${one.size.toFixed(1)} pixels`] : []),
    ...texts.slice(i + 1).flatMap((other) => (overlap(one, other) ? [`"${one.text}" overlaps "${other.text}"`] : [])),
  ]);
}
