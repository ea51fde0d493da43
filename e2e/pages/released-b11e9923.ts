/** The same as `library.html`, with the library of release 1.0.0-rc.3. */
import * as flotilla from 'virtual:released/b11e9923';
import { listBy } from '../machine.ts';
import { offer } from './offer.ts';

offer(flotilla, listBy(flotilla.defineMachine));
