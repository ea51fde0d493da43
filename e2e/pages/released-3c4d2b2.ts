/** The same as `library.html`, with the library of release 0.2.0. */
import * as flotilla from 'virtual:released/3c4d2b2';
import { listBy } from '../machine.ts';
import { offer } from './offer.ts';

offer(flotilla, listBy(flotilla.defineMachine));
