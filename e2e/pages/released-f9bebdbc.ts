/** The same as `library.html`, with the library of release 0.8.0. */
import * as flotilla from 'virtual:released/f9bebdbc';
import { listBy } from '../machine.ts';
import { offer } from './offer.ts';

offer(flotilla, listBy(flotilla.defineMachine));
