/**
 * `flotilla/browser`, the single-file bundle: everything in `flotilla`, `flotilla/storage` and `flotilla/transport`. A
 * page without a bundler thus has one copy of each class, such as `RaftError`.
 */
export * from './index.ts';
export * from './storage/key-value/index.ts';
export * from './transport/custom/index.ts';
