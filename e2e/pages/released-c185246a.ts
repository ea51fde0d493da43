/** The same as `library.html`, with the library of release 0.3.0. */
import * as flotilla from 'virtual:released/c185246a';
import { listBy } from '../machine.ts';
import { offer } from './offer.ts';

offer(flotilla, listBy(flotilla.defineMachine));
