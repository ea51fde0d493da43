/**
 * Parses history files: lines written by `formatHistory`, Jepsen events, and Porcupine operations and events. Neither
 * tool fixes the shape of inputs and outputs, so the parser tries several interpretations and lets the model's
 * validators choose.
 */
import { validateFunction, anything, flag, invalid, object, validator, type Validator } from '../../src/arguments.ts';
import { isBytes } from '../../src/realms.ts';
import { canonicalText } from './canonical-text.ts';
import { type HistoryForm, type Json, type NamedInput, type Operation, readOperation } from './history.ts';
import { keyValueModel } from './key-value-model.ts';
import { type FileRecord, LongNumber, readRecords } from './records.ts';
import { textModel } from './text-model.ts';

type Fields = FileRecord['fields'];
type Form = HistoryForm<unknown, unknown> & { readonly initial?: unknown };

/** A parsed operation that has not been validated yet. */
interface Draft {
  /** The location to name in errors: the line of the response if there is one, otherwise that of the invocation. */
  name: string;
  readonly client: unknown;
  readonly id?: unknown;
  readonly key: unknown;
  readonly input: { readonly operation: string; readonly value: unknown };
  output: unknown;
  readonly invoked: unknown;
  returned: unknown;
}

type Question = Pick<Draft, 'key' | 'input'>;

/** The key in histories of a single register. */
const onlyKey = 'register';

/** Other tools' names for `get`, `put` and `append`. The numbers and booleans come from Porcupine's examples. */
const otherNames: Readonly<Record<string, string>> = {
  read: 'get',
  write: 'put',
  '0': 'get',
  '1': 'put',
  '2': 'append',
  true: 'get',
  false: 'put',
};

const aText = validator('text', (given) => typeof given === 'string');
const textOrBytes = validator('text or bytes', (given) => typeof given === 'string' || isBytes(given));
const readForm: Validator = object<Form>({ isInput: validateFunction, isOutput: validateFunction, initial: anything });

/**
 * Parses a history. Accepts JSON Lines as written by `formatHistory`, or a JSON array of the same objects; Jepsen
 * events as EDN, JSON or columns; and Porcupine operations or events as JSON. Unknown fields are ignored.
 * @param text the file's text, or its bytes in UTF-8 or UTF-16
 * @param form validates inputs and outputs; usually the model
 * @throws RaftError `INVALID_ARGUMENT` with the invalid line and field, or if the file contains no operations
 */
export function parseHistory<Input extends NamedInput, Output extends Json>(
  text: string | Uint8Array,
  form: HistoryForm<Input, Output> = {},
): Operation<Input, Output>[] {
  const checks: HistoryForm<Input, Output> = readForm(form, 'form');
  const records = readRecords(textOrBytes(text, 'text'));
  const drafts = withShortTimes(draftsOf(records, checks));
  if (drafts.length === 0) throw invalid('the history contains no operations, so there is nothing to check');
  return drafts.map(({ name, ...operation }) => {
    try {
      return readOperation(operation, name, checks, true);
    } catch (cause) {
      const advice = adviseModel(records, operation.input.operation, checks);
      throw advice === null ? cause : invalid(`${(cause as Error).message}. ${advice}`);
    }
  });
}

/** Returns advice on which model fits a file that a built-in model rejected; null if there is no advice. */
function adviseModel(records: readonly FileRecord[], operation: string, { isInput }: Form): string | null {
  const models = Object.entries<Form>({ keyValueModel, textModel });
  if (!models.some(([, model]) => model.isInput === isInput)) return null;
  for (const [modelName, model] of models) {
    try {
      for (const draft of withShortTimes(draftsOf(records, model))) readOperation(draft, draft.name, model, true);
      return `This is a history for ${modelName}`;
    } catch {
      // This model rejects the file too; try the next.
    }
  }
  if (['get', 'put', 'cas', 'append'].includes(usualName(operation))) return null;
  return `Neither keyValueModel nor textModel has "${operation}": write a model that does`;
}

function draftsOf(records: readonly FileRecord[], form: Form): Draft[] {
  const fields = records[0]?.fields ?? {};
  if ('process' in fields && 'type' in fields) return readEvents(records, form);
  const names = Object.keys(inSmallLetters(fields));
  if (names.includes('call') && names.includes('return')) return readGoOperations(records, form);
  if (names.includes('kind') && names.includes('id') && !names.includes('invoked')) {
    return readGoOperations(pairGoEvents(records), form);
  }
  return records.map((record) => readLine(record, form));
}

function readLine({ name, fields }: FileRecord, form: Form): Draft {
  const { client, id, key, operation, value, result, invoked, returned } = fields;
  if (value === undefined || result === undefined) {
    throw invalid(`${name} has no "${value === undefined ? 'value' : 'result'}": write null for none`);
  }
  return {
    name,
    client: exactly(client, `${name}.client`, true),
    ...(id === undefined ? {} : { id: id instanceof LongNumber ? Number(id.digits) : id }),
    key,
    input: {
      operation: aText(operation as string, `${name}: "operation"`),
      value: exactly(value, `${name}.value`, form),
    },
    output: exactly(result, `${name}.result`, form),
    invoked,
    returned,
  };
}

/**
 * Converts Jepsen events, which are in chronological order. Each `invoke` is followed by `ok`, `fail` (certainly no
 * effect) or `info` (unknown outcome). Events of the nemesis process are skipped.
 */
function readEvents(events: readonly FileRecord[], form: Form): Draft[] {
  const drafts = new Set<Draft>();
  const running = new Map<unknown, { readonly draft: Draft; readonly asked: unknown }>();
  for (const [place, { name, fields }] of events.entries()) {
    const { process, type, f } = fields;
    if (process === 'nemesis') continue;
    const client = exactly(process, `${name}.process`, true);
    const key = textOf(fields.key ?? onlyKey);
    const value = type === 'invoke' || type === 'ok' ? exactly(fields.value ?? null, `${name}.value`, form) : null;
    const call = running.get(client);
    running.delete(client);
    if (type === 'invoke') {
      if (call !== undefined)
        throw invalid(
          `${name}: process ${String(client)} invokes an operation while its operation at ${call.draft.name} is pending`,
        );
      const readings = [{ key, value }, ...(isPair(value) ? [{ key: textOf(value[0]), value: value[1] }] : [])];
      const question = readQuestion(aText(f as string, `${name}.f`), readings, form);
      const draft = { name, client, ...question, output: null, invoked: place + 1, returned: null };
      drafts.add(draft);
      running.set(client, { draft, asked: value });
    } else if (call !== undefined && type === 'fail') drafts.delete(call.draft);
    else if (call !== undefined && type === 'ok') {
      const { draft, asked } = call;
      const isKeyed = draft.key !== key;
      const answer = isKeyed && isPair(value) ? value[1] : value;
      const isEcho = value === asked || canonicalText(value) === canonicalText(asked);
      draft.output = readAnswer(isEcho ? [answer, null, true] : [answer], draft.input, form);
      draft.returned = place + 1;
      draft.name = name;
    } else if (type === 'ok' || type === 'fail') {
      throw invalid(`${name}: process ${String(client)} reports "${type}", but has no pending operation`);
    } else if (type !== 'info') throw invalid(`${name}.type must be invoke, ok, fail or info, not ${textOf(type)}`);
  }
  return [...drafts];
}

/**
 * Pairs chronological Porcupine events into Porcupine operations. `Kind` is false for a call, and true for the return
 * with the same `Id`. A call without a return has an unknown outcome.
 */
function pairGoEvents(events: readonly FileRecord[]): FileRecord[] {
  const operations: { name: string; fields: Fields }[] = [];
  const running = new Map<string, (typeof operations)[number]>();
  for (const [place, { name, fields }] of events.entries()) {
    const { clientid, kind, value, id: given } = inSmallLetters(fields);
    const id = textOf(given);
    const call = running.get(id);
    if (flag(kind, `${name}.Kind`) === false) {
      if (call !== undefined) throw invalid(`${name}: Id ${id} is already in use by the pending call at ${call.name}`);
      const operation = { name, fields: { clientid, input: value, call: place + 1, output: null, return: null } };
      operations.push(operation);
      running.set(id, operation);
    } else {
      if (call === undefined) throw invalid(`${name}: the return with Id ${id} matches no pending call`);
      call.name = name;
      call.fields = { ...call.fields, output: value, return: place + 1 };
      running.delete(id);
    }
  }
  return operations;
}

/** Converts Porcupine operations as Go serializes them: `ClientId`, `Input`, `Call`, `Output`, `Return`. */
function readGoOperations(records: readonly FileRecord[], form: Form): Draft[] {
  const drafts = records.map(({ name, fields }): Draft => {
    const { clientid, input, call, output, return: returned } = inSmallLetters(fields);
    const { op, key = onlyKey, ...argument } = inSmallLetters(input);
    if (op === undefined)
      throw invalid(`${name}.Input has no "Op". Go leaves out fields that start with a lowercase letter`);
    const asked = { key: textOf(key), value: exactly(onlyValue(argument), `${name}.Input`, form) };
    const question = readQuestion(textOf(op), [asked], form);
    const answer = exactly(onlyValue(output), `${name}.Output`, form);
    return {
      name,
      client: exactly(clientid ?? 0, `${name}.ClientId`, true),
      ...question,
      output: readAnswer(isZero(answer) ? [answer, null] : [answer], question.input, form),
      invoked: call,
      returned,
    };
  });
  return withNothingFound(withShortTimes(drafts), form);
}

/**
 * Replaces Go's zero values ("" or 0) in outputs with null, meaning an absent key, unless that value had been written
 * to the key.
 */
function withNothingFound(drafts: readonly Draft[], { isOutput, initial }: Form): Draft[] {
  const written = new Map<string, number>();
  const content = (key: unknown, value: unknown): string => canonicalText([key, value]);
  for (const { key, input, invoked } of drafts) {
    const place = content(key, input.value);
    if (isZero(input.value)) written.set(place, Math.min(Number(invoked), written.get(place) ?? Infinity));
  }
  return drafts.map((draft) => {
    const { key, input, output, returned } = draft;
    const isInitial =
      isZero(output) && output !== initial && (written.get(content(key, output)) ?? Infinity) > Number(returned);
    return isInitial && isOutput?.(null, input) === true ? { ...draft, output: null } : draft;
  });
}

/**
 * Picks the first interpretation of a key and input that the model accepts. It also tries the standard name of the
 * operation, and a null argument.
 */
function readQuestion(name: string, places: readonly { key: unknown; value: unknown }[], { isInput }: Form): Question {
  const first = { key: places[0]?.key, input: { operation: name, value: places[0]?.value } };
  for (const operation of [name, usualName(name)]) {
    for (const { key, value } of [...places, { key: first.key, value: null }]) {
      const input = { operation, value };
      if (isInput?.(input) ?? true) return { key, input };
    }
  }
  return first;
}

function usualName(name: string): string {
  const small = name.toLowerCase();
  return otherNames[small] ?? small;
}

/**
 * Picks the first candidate output that the model accepts, or else the first candidate, for the error message. There
 * are several, because other tools echo the written value or emit a zero value when an operation has no output.
 */
function readAnswer(readings: readonly unknown[], input: unknown, { isOutput }: Form): unknown {
  return readings[
    Math.max(
      0,
      readings.findIndex((output) => isOutput?.(output, input) ?? true),
    )
  ];
}

/**
 * Replaces each `LongNumber` in `value` with its digit string, which compares exactly.
 * @param form true to always allow this; otherwise the model must have validators, so that it can reject a string where
 *   it needs a number
 */
function exactly(value: unknown, name: string, form: Form | true): unknown {
  if (value instanceof LongNumber) {
    if (form === true || (form.isInput !== undefined && form.isOutput !== undefined)) return value.digits;
    throw invalid(`${name}: ${value.digits} is not exact as a JavaScript number (it is beyond 2^53). Write it as text`);
  }
  if (Array.isArray(value)) return value.map((item) => exactly(item, name, form));
  if (typeof value !== 'object' || value === null) return value;
  return Object.fromEntries(Object.entries(value).map(([field, item]) => [field, exactly(item, name, form)]));
}

/**
 * Rebases timestamps beyond 2^53, such as Unix nanoseconds, on the earliest one, which keeps them exact. If two would
 * still round to the same number, each is replaced by its rank.
 */
function withShortTimes(drafts: readonly Draft[]): readonly Draft[] {
  const isLong = (time: unknown): boolean => time instanceof LongNumber;
  if (!drafts.some(({ invoked, returned }) => isLong(invoked) || isLong(returned))) return drafts;
  const digits = (time: unknown): string => (time instanceof LongNumber ? time.digits : String(time));
  const times = drafts.flatMap(({ invoked, returned }) => (returned === null ? [invoked] : [invoked, returned]));
  const areWhole = times.every((time) => /^-?\d+$/.test(digits(time)));
  const whole = areWhole ? [...new Set(times.map((time) => BigInt(digits(time))))] : [];
  const [first = 0n] = whole.sort((one, other) => (one < other ? -1 : 1));
  const areDistinct = new Set(whole.map((time) => Number(time - first))).size === whole.length;
  const shortened = new Map(whole.map((time, rank) => [time, areDistinct ? Number(time - first) : rank]));
  const short = (time: unknown): unknown => {
    if (areWhole && time !== null) return shortened.get(BigInt(digits(time)));
    return isLong(time) ? Number(digits(time)) : time;
  };
  return drafts.map((draft) => ({ ...draft, invoked: short(draft.invoked), returned: short(draft.returned) }));
}

/** Unwraps a Go struct to its `Value` field if all its other fields have zero values. */
function onlyValue(given: unknown): unknown {
  if (typeof given !== 'object' || given === null || given instanceof LongNumber || Array.isArray(given)) return given;
  const { value = null, ...others } = inSmallLetters(given);
  return Object.values(others).every((other) => isZero(other) || other === false || other === null) ? value : given;
}

function inSmallLetters(given: unknown): Fields {
  return Object.fromEntries(
    Object.entries(Object(given) as object).map(([name, value]) => [name.toLowerCase(), value]),
  );
}

function textOf(value: unknown): string {
  return typeof value === 'string' ? value : value instanceof LongNumber ? value.digits : JSON.stringify(value);
}

function isZero(value: unknown): boolean {
  return value === '' || value === 0;
}

function isPair(value: unknown): value is readonly [unknown, unknown] {
  return Array.isArray(value) && value.length === 2;
}
