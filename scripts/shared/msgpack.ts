/**
 * Builds `@msgpack/msgpack` without its streaming decoders, and without the options that `src/encoding/msgpack.ts`
 * leaves at their defaults. The package ships the result as a prebuilt file.
 */
import type { Rolldown } from 'vite';
import { bundleDependency, type Edit, edited, withoutMethod } from './trim-dependency.ts';

/** Removes an option's field, and replaces the expressions that match `use` with `false`. */
const withoutOption = (name: string, use = `this\\.${name}\\b`): Edit[] => [
  [new RegExp(`^ +(?:${name};|this\\.${name} = .*|${name}: this\\.${name},)$`, 'gm'), ''],
  [new RegExp(use, 'g'), 'false'],
];

const streaming = ['decodeMulti', 'decodeAsync', 'decodeArrayStream', 'decodeStream', 'decodeMultiAsync'];

const edits: Readonly<Record<string, readonly Edit[]>> = {
  'Encoder.mjs': [
    ...['useBigInt64', 'sortKeys', 'forceFloat32', 'ignoreUndefined', 'forceIntegerToFloat'].flatMap((name) =>
      withoutOption(name),
    ),
    ...['encodeBigInt64', 'countWithoutUndefined', 'writeF32', 'writeBigUint64', 'writeBigInt64'].map((name) =>
      withoutMethod(name, 4),
    ),
  ],
  'Decoder.mjs': [
    ...['useBigInt64', 'rawStrings'].flatMap((name) => withoutOption(name)),
    // The default limits are the largest lengths that the format can express.
    ...['Str', 'Bin', 'Array', 'Map', 'Ext'].flatMap((kind) =>
      withoutOption(`max${kind}Length`, `\\w+ > this\\.max${kind}Length`),
    ),
    ...[...streaming, 'appendBuffer', 'readArraySize', 'readU64AsBigInt', 'readI64AsBigInt'].map((name) =>
      withoutMethod(name, 4),
    ),
    // An assertion about the decoder's own stack.
    [/^ {8}const topStackState = .*$[^]*?^ {8}\}$/gm, ''],
    // A check for Internet Explorer.
    [/^try \{$[^]*?^catch \(e\) \{$[^]*?^\}$/gm, ''],
  ],
};

export const smallMsgpack: Rolldown.Plugin = {
  name: 'small-msgpack',
  transform: {
    filter: { id: /\/@msgpack\/msgpack\/dist\.esm\/(?:En|De)coder\.mjs$/ },
    handler: (source, id) => ({ code: edited(source, edits[id.slice(id.lastIndexOf('/') + 1)] ?? []), map: null }),
  },
};

/** Exports only what the library imports, because the other exports call the removed methods. */
const libraryExports: Rolldown.Plugin = {
  name: 'msgpack-exports',
  load: (id) =>
    id.endsWith('/@msgpack/msgpack/dist.esm/index.mjs')
      ? ['DecodeError', 'Decoder', 'Encoder', 'ExtData', 'ExtensionCodec']
          .map((name) => `export { ${name} } from './${name}.mjs';`)
          .join('\n')
      : null,
};

export const bundleMsgpack = (outDir: string, fileName: string): Promise<void> =>
  bundleDependency(
    {
      name: '@msgpack/msgpack',
      notice: 'ISC License, (c) The MessagePack Community',
      entry: 'dist.esm/index.mjs',
      plugins: [smallMsgpack, libraryExports],
    },
    outDir,
    fileName,
  );
