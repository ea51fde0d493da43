/** The same as `library.html`, with the library of release 0.7.0. */
import * as flotilla from 'virtual:released/fece9267';
import { listBy } from '../machine.ts';
import { offer } from './offer.ts';

offer(flotilla, listBy(flotilla.defineMachine));
