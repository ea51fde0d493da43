/** Validates the `transport` option, without importing any code of `flotilla/transport`. */
import { validator, type Validator } from '../arguments.ts';

export const validateTransport: Validator = validator(
  'the result of createTransport',
  (given) => 'connector' in (given as object),
);
