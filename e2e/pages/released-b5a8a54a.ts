/** The same as `library.html`, with the library of release 0.5.0. */
import * as flotilla from 'virtual:released/b5a8a54a';
import { listBy } from '../machine.ts';
import { offer } from './offer.ts';

offer(flotilla, listBy(flotilla.defineMachine));
