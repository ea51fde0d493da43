import { captureInvite } from 'flotilla';

// Moves the secret of a link from the address into storage.
captureInvite();
