/**
 * `flotilla/linearizability`: checks whether one copy of the data can explain what the clients of a service were told.
 * It judges histories of any system. docs/guides/linearizability.md explains it.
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
