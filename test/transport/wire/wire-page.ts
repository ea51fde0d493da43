/**
 * The frame sections of docs/internals/wire-format.md. Each has a heading with the name and kind number of the frame,
 * a table of its fields, and a test vector. The number and the vector are generated; the table is written by hand.
 */
import { encodeFrame, encodeLinkFrame } from '../../../src/transport/wire/frame-codec.ts';
import { groupFrames, linkFrames } from '../../../src/transport/wire/frame-formats.ts';
import { group, groupSamples, linkSamples } from './wire-samples.ts';

interface Format {
  readonly number: number;
  readonly properties: object;
}

export const formats: Readonly<Record<string, Format>> = { ...groupFrames, ...linkFrames };

const frames: ReadonlyMap<string, Uint8Array> = new Map([
  ...Object.values(groupSamples).map((message) => [message.kind, encodeFrame(group, message)] as const),
  ...Object.values(linkSamples).map((message) => [message.kind, encodeLinkFrame(message)] as const),
]);

/** Captures the frame's name, and the text between the heading and the vector. */
const section = /^#### (\w+) \(kind \d+\)\n([\s\S]*?)^```vector \1\n\w*\n```$/gm;

/** Returns the field names in each frame's table, in order, by frame name. */
export function documentedFields(page: string): Record<string, string[]> {
  return Object.fromEntries(
    [...page.matchAll(section)].map(([, kind = '', text = '']) => {
      const firstColumn = text.match(/^\|[^|]*/gm)?.join('') ?? '';
      return [kind, [...firstColumn.matchAll(/`(\w+)`/g)].map(([, name = '']) => name)];
    }),
  );
}

/** Returns the page with the kind numbers and test vectors that the current code produces. */
export function regenerated(page: string): string {
  return page.replaceAll(section, (block, kind: string, text: string) => {
    const format = formats[kind];
    const frame = frames.get(kind);
    if (format === undefined || frame === undefined) return block;
    const hex = Buffer.from(frame).toString('hex');
    return `#### ${kind} (kind ${format.number})\n${text}\`\`\`vector ${kind}\n${hex}\n\`\`\``;
  });
}
