/** The same as `library.html`, with the library of release 0.9.0. */
import * as flotilla from 'virtual:released/0f70c17e';
import { listBy } from '../machine.ts';
import { offer } from './offer.ts';

offer(flotilla, listBy(flotilla.defineMachine));
