/**
 * The parts of docs/internals/wire-format.md that come from the table of frames: the number of each kind, the names of
 * its fields, and the bytes of its sample. What a field may hold stands in brackets behind its name, and is written by
 * hand.
 */
import { encodeFrame, encodeLinkFrame } from '../../../src/transport/wire/frame-codec.ts';
import { groupFrames, linkFrames } from '../../../src/transport/wire/frame-formats.ts';
import { group, groupSamples, linkSamples } from './wire-samples.ts';

interface Format {
  readonly number: number;
  readonly properties: object;
}

const formats: Readonly<Record<string, Format>> = { ...groupFrames, ...linkFrames };

const frames: ReadonlyMap<string, Uint8Array> = new Map([
  ...Object.values(groupSamples).map((message) => [message.kind, encodeFrame(group, message)] as const),
  ...Object.values(linkSamples).map((message) => [message.kind, encodeLinkFrame(message)] as const),
]);

/** @param before the line as it is now */
function description(kind: string, before: string): string {
  const { number, properties } = formats[kind] ?? { number: 0, properties: {} };
  const fields = Object.keys(properties).map((name) => {
    const [, text = ''] = new RegExp(`\`${name}\`( \\(.*?\\))?(?=, \`|$)`).exec(before) ?? [];
    return `\`${name}\`${text}`;
  });
  return `**${number} ${kind}**: ${fields.join(', ')}`;
}

/** The page with these parts as the table and the samples are now. */
export function renewed(page: string): string {
  return page.replaceAll(/^(\*\*\d+ (\w+)\*\*: .+)\n`\w+`$/gm, (block, before: string, kind: string) => {
    const frame = frames.get(kind);
    return frame === undefined ? block : `${description(kind, before)}\n\`${Buffer.from(frame).toString('hex')}\``;
  });
}
