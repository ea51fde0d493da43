/** The same as `library.html`, with the library of release 0.4.0. */
import * as flotilla from 'virtual:released/e52f9690';
import { listBy } from '../machine.ts';
import { offer } from './offer.ts';

offer(flotilla, listBy(flotilla.defineMachine));
