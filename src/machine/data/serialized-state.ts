/** Passes a state from server rendering to the page, through frameworks whose serializers refuse a `Table`. */
import { orInvalid, validator } from '../../arguments.ts';
import { fromBase64Url, toBase64Url } from '../../encoding/base64url.ts';
import { encode } from '../../encoding/msgpack.ts';
import { canonicalInput, decodePlain } from './plain-data.ts';

/** The result of `serializeState`: a string that needs no escaping in HTML. Its field exists only as a type. */
export type SerializedState<State> = string & { readonly '~state'?: { readonly value: State } };

/**
 * Converts a state, or a part of it, to a string for `deserializeState`. Unlike JSON, it preserves each `Table`, date
 * and byte array.
 * @throws RaftError INVALID_ARGUMENT if the value is not plain data
 */
export function serializeState<State>(state: State): SerializedState<State> {
  return orInvalid(() => toBase64Url(encode(canonicalInput(state))), 'the state cannot be serialized: ');
}

/**
 * Restores a state from the result of `serializeState`. Like `group.state`, it is frozen.
 * @throws RaftError INVALID_ARGUMENT if the text is malformed
 */
export function deserializeState<State>(text: SerializedState<State>): State {
  validator('the result of serializeState', (given) => typeof given === 'string')(text, 'text');
  return orInvalid(() => decodePlain(fromBase64Url(text)) as State, 'text is not the result of serializeState: ');
}
