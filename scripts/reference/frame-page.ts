/** Generates the list of the wire format's frames, from the table with which the codec encodes them. */
import { groupFrames, linkFrames } from '../../src/transport/wire/frame-formats.ts';
import { tableOf } from './doc-comment.ts';

export const framesPath = 'docs/reference/wire-frames.md';

type Formats = Readonly<Record<string, { readonly number: number; readonly properties: object }>>;

function framesTable(formats: Formats): string {
  const rows = Object.entries(formats)
    .toSorted(([, a], [, b]) => a.number - b.number)
    .map(([name, { number, properties }]) => {
      const link = `[${name}](../internals/wire-format.md#${name.toLowerCase()}-kind-${number})`;
      const fields = Object.keys(properties).map((field) => `\`${field}\``);
      return [String(number), link, fields.join(', ')];
    });
  return tableOf(['Kind', 'Frame', 'Fields, in wire order'], rows).trimEnd();
}

export const framePage = (): string[] => [
  '# Wire frames',
  'Each frame links to its specification and test vector in [Wire format](../internals/wire-format.md).',
  '## Link frames',
  framesTable(linkFrames),
  '## Group frames',
  framesTable(groupFrames),
];
