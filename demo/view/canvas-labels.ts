/** Collects the labels of the space-time diagram, and draws them over everything else. Labels never overlap. */

interface Label {
  readonly text: string;
  /** The left edge, or the centre if `isCentred`. */
  readonly x: number;
  /** The vertical centre. */
  readonly y: number;
  /** The font size, in pixels. */
  readonly size: number;
  readonly colour: string;
  readonly isCentred?: boolean;
}

interface Surface {
  readonly width: number;
  /** Smaller font sizes are raised to this one, in pixels. */
  readonly leastSize: number;
  readonly background: string;
}

/** The least horizontal distance between two labels, in pixels. */
const gap = 6;

export class CanvasLabels {
  readonly #context: CanvasRenderingContext2D;
  readonly #surface: Surface;
  readonly #placed: (Label & { readonly width: number })[] = [];

  constructor(context: CanvasRenderingContext2D, surface: Surface) {
    this.#context = context;
    this.#surface = surface;
  }

  fontOf(size: number): string {
    return `${Math.max(size, this.#surface.leastSize)}px system-ui, sans-serif`;
  }

  widthOf(text: string, size: number): number {
    this.#context.font = this.fontOf(size);
    return this.#context.measureText(text).width;
  }

  /** Adds a label, unless it would overlap an earlier one. Returns whether it was added. */
  add(label: Label): boolean {
    const size = Math.max(label.size, this.#surface.leastSize);
    const width = this.widthOf(label.text, size);
    const x = Math.min(label.isCentred === true ? label.x - width / 2 : label.x, this.#surface.width - width);
    const isFree = this.#placed.every(
      (other) =>
        x >= other.x + other.width + gap ||
        other.x >= x + width + gap ||
        Math.abs(label.y - other.y) >= (size + other.size) / 2,
    );
    if (isFree) this.#placed.push({ ...label, x, size, width });
    return isFree;
  }

  draw(): void {
    const context = this.#context;
    context.textAlign = 'left';
    context.textBaseline = 'middle';
    // An outline in the background colour keeps a label readable where messages cross it.
    context.strokeStyle = this.#surface.background;
    context.lineWidth = 4;
    context.lineJoin = 'round';
    for (const { text, x, y, size, colour } of this.#placed) {
      context.font = this.fontOf(size);
      context.fillStyle = colour;
      context.strokeText(text, x, y);
      context.fillText(text, x, y);
    }
  }
}
