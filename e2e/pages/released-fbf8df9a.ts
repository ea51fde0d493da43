/** The same as `library.html`, with the library of release 1.0.0-rc.2. */
import * as flotilla from 'virtual:released/fbf8df9a';
import { listBy } from '../machine.ts';
import { offer } from './offer.ts';

offer(flotilla, listBy(flotilla.defineMachine));
