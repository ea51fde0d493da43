import { captureInvite } from 'flotilla';

// Moves the secret of a share link from the address into storage.
captureInvite();
