/** The same as `library.html`, with the library of release 0.1.0. */
import * as flotilla from 'virtual:released/9e36701';
import { listBy } from '../machine.ts';
import { offer } from './offer.ts';

offer(flotilla, listBy(flotilla.defineMachine));
