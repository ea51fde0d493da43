/**
 * `flotilla/linearizability`: a linearizability checker for the operation histories of any system. See
 * docs/teaching/linearizability.md.
 */
export { explainVerdict } from './explanation.ts';
export {
  type CompletedOperation,
  formatHistory,
  type HistoryForm,
  type Json,
  type NamedInput,
  type Operation,
  type UnknownOperation,
} from './history.ts';
export {
  type KeyValueInput,
  keyValueModel,
  type KeyValueOperation,
  type KeyValueOutput,
  type RegisterValue,
  type Scalar,
} from './key-value-model.ts';
export { type CheckOptions, checkLinearizable, type LinearizabilityVerdict } from './linearizability.ts';
export { parseHistory } from './recorded-history.ts';
export type { Model, Narrowed } from './sequential-model.ts';
export { type TextInput, textModel } from './text-model.ts';
