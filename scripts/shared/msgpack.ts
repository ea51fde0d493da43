/**
 * Builds `@msgpack/msgpack` without its streaming decoders, the options that `src/encoding/msgpack.ts` leaves at their
 * defaults, and methods that duplicate others. The package ships the result as a prebuilt file.
 */
import type { Rolldown } from 'vite';
import { bundleDependency, type Edit, edited, withoutMethod, withPrivateMethods } from './trim-dependency.ts';

/** Removes an option's field, and replaces the expressions that match `use` with `false`. */
const withoutOption = (name: string, use = `this\\.${name}\\b`): Edit[] => [
  [new RegExp(`^ +(?:${name};|this\\.${name} = .*|${name}: this\\.${name},)$`, 'gm'), ''],
  [new RegExp(use, 'g'), 'false'],
];

/** Removes an option's field, and replaces its uses with `value`. */
const withDefault = (name: string, value: string): Edit[] => [
  [new RegExp(`^ +(?:${name};|this\\.${name} = .*|${name}: this\\.${name},)$`, 'gm'), ''],
  [new RegExp(`this\\.${name}\\b`, 'g'), value],
];

/** Removes a method, and makes its callers evaluate `callee` instead. */
const replaceMethod = (name: string, callee: string): Edit[] => [
  withoutMethod(name, 4),
  [`this.${name}(`, `${callee}(`],
];

/** Removes the declarations of fields that the constructor assigns anyway. */
const withoutDeclarations: Edit = [/^ {4}\w+;$/gm, ''];

/** Removes the `context` option, which is only passed on to extensions. */
const withoutContext: Edit = [/^ +(?:this\.context = .*|context: this\.context,)$|, this\.context\b/gm, ''];

const streaming = ['decodeMulti', 'decodeAsync', 'decodeArrayStream', 'decodeStream', 'decodeMultiAsync'];

const edits: Readonly<Record<string, readonly Edit[]>> = {
  'Encoder.mjs': [
    ...['useBigInt64', 'sortKeys', 'forceFloat32', 'ignoreUndefined', 'forceIntegerToFloat'].flatMap((name) =>
      withoutOption(name),
    ),
    ...['encodeBigInt64', 'countWithoutUndefined', 'writeF32', 'writeBigUint64', 'writeBigInt64'].map((name) =>
      withoutMethod(name, 4),
    ),
    ...withDefault('initialBufferSize', 'DEFAULT_INITIAL_BUFFER_SIZE'),
    withoutContext,
    withoutDeclarations,
    // `DataView` writes the same bytes for signed and unsigned integers.
    ...[8, 16, 32].flatMap((bits) => replaceMethod(`writeI${bits}`, `this.writeU${bits}`)),
    ...replaceMethod('writeU64', 'this.writeI64'),
    withoutMethod('reinitializeState', 4),
    ['this.reinitializeState()', 'this.pos = 0'],
    [/^ {4}encode\(object\) \{$[^]*?^ {4}\}$/gm, 'encode(object) { return this.encodeSharedRef(object).slice(); }'],
    // Extension data that is computed while it is written.
    [/^ {8}if \(typeof ext\.data === "function"\) \{$[^]*?^ {8}\}$/gm, ''],
    // No string, array or object is too long for a 32-bit length.
    [/else if \(\w+ < 0x100000000\) (\{[^{}]*\})\s*else \{\s*throw .*Too \w+ (?:string|array|map).*\s*\}/g, 'else $1'],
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
    ...withDefault('keyDecoder', 'sharedCachedKeyDecoder'),
    ...withDefault('mapKeyConverter', 'mapKeyConverter'),
    withoutContext,
    withoutDeclarations,
    // Only a streaming decoder resumes in the middle of a value.
    ...replaceMethod('readHeadByte', 'this.readU8'),
    withoutMethod('complete', 4),
    [/^ +(?:this\.complete\(\);|(?:this\.)?(?:totalPos|headByte) = .*)$/gm, ''],
    withoutMethod('reinitializeState', 4),
    ['this.reinitializeState()', 'this.stack.reset()'],
    // `setBuffer` assigns these fields.
    [/^ {4}(?:pos|view|bytes) = .*$|^const EMPTY_.*$/gm, ''],
    // Without their options, these methods only call another one.
    ...replaceMethod('decodeString', 'this.decodeUtf8String'),
    [/^ {4}push\w+State\(size\) \{\n {8}if [^]*?^ {4}\}$/gm, ''],
    [/this\.(push\w+State\()/g, 'this.stack.$1'],
    // Pushing a state initializes it, so releasing one only has to drop its references.
    [
      /^ {4}release\(state\) \{$[^]*?^ {4}\}$/gm,
      'release(state) { state.array = state.map = undefined; this.stackHeadPosition--; }',
    ],
  ],
  'ExtensionCodec.mjs': [
    withoutDeclarations,
    // The library creates its extension values itself, so their encoders match nothing.
    [/^ {8}for \(let i = 0; i < this\.encoders\.length.*$[^]*?^ {8}\}$/gm, ''],
    [/^ +(?:this\.encoders\[type\]|encoders) = .*$|, context\b/gm, ''],
  ],
  'CachedKeyDecoder.mjs': [
    ...withDefault('maxKeyLength', 'DEFAULT_MAX_KEY_LENGTH'),
    ...withDefault('maxLengthPerKey', 'DEFAULT_MAX_LENGTH_PER_KEY'),
    [/constructor\(.*\)/g, 'constructor()'],
    withoutDeclarations,
    // Statistics that nothing reads.
    [/^ +(?:this\.)?(?:hit|miss)\b.*$/gm, ''],
  ],
  // The constructor makes `instanceof` work in builds for ES5.
  'DecodeError.mjs': [[/^ {4}constructor\(message\) \{$[^]*?^ {4}\}$/gm, 'name = "DecodeError";']],
  // The library passes only views of buffers.
  'typedArrays.mjs': [[/else if \(ArrayBuffer\.isView\(buffer\)\) (\{[^{}]*\})[^]*?^\}$/gm, 'else $1 }']],
};

/** The methods of the encoder and the decoder that the package's types declare as private. */
const privateMethods = /^(?:(?:en|de)code(?!SharedRef$)|do|read|look|write|ensure|resize|has|set|create|state)\w/;

function trimmed(source: string, file: string): string {
  const code = edited(source, edits[file] ?? []);
  return /^(?:En|De)coder\./.test(file) ? withPrivateMethods(code, privateMethods, 4) : code;
}

export const smallMsgpack: Rolldown.Plugin = {
  name: 'small-msgpack',
  transform: {
    filter: { id: /\/@msgpack\/msgpack\/dist\.esm\/.*\.mjs$/ },
    handler: (source, id) => ({ code: trimmed(source, id.slice(id.lastIndexOf('/') + 1)), map: null }),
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
