/** The optional fields of commit offers, in each combination with the optional fields before them. */
import { expect, test } from 'vitest';
import type { AppendEntries } from '../../../src/core/types.ts';
import { decodeFrame, decodeLinkFrame, encodeFrame, encodeLinkFrame } from '../../../src/transport/wire/frame-codec.ts';
import { group, groupSamples, linkSamples } from './wire-samples.ts';

test.each<Partial<AppendEntries>>([{}, { needsNoAnswer: true }, { isHeld: true }, { omitted: [8, 1234] }])(
  'R28 an append with an offer and %j round-trips',
  (fields) => {
    const message = { ...groupSamples.AppendEntries, ...fields, offered: 9 };
    expect(decodeFrame(encodeFrame(group, message))).toStrictEqual({ group, message });
  },
);

test.each([{}, { isGuest: true } as const])('R28 an admission request for offers with %j round-trips', (fields) => {
  for (const request of [{ asksForOffers: true }, { asksUnlessBackend: true }] as const) {
    const message = { ...linkSamples.Enter, ...fields, ...request };
    expect(decodeLinkFrame(encodeLinkFrame(message))).toStrictEqual(message);
  }
});
