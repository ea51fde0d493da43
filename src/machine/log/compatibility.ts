/**
 * The encodings that make earlier releases halt. They skip a payload that they do not know, and would then diverge.
 * They halt only at a machine version that is newer than their own, so each encoding looks like one.
 */

/** The highest value of `minDurableCopies`. */
export const maxMinimum = 9;

/**
 * An upgrade to this version plus n sets `minDurableCopies` to n (D16). Releases before 0.3 would acknowledge too
 * early.
 */
const minimumBase = 0xfff0;

/** Returns the version of the upgrade entry that sets `minDurableCopies`. */
export const versionForMinimum = (copies: number): number => minimumBase + copies;

/** Returns the `minDurableCopies` that an upgrade to `version` sets; null for a real upgrade. */
export function minimumOf(version: number): number | null {
  return isReservedVersion(version) ? version - minimumBase : null;
}

export function isReservedVersion(version: number): boolean {
  return version >= minimumBase && version <= minimumBase + maxMinimum;
}

export const reservedVersionMessage = (version: number): string =>
  `no group can upgrade to machine version ${version}, because the versions ${minimumBase} to ` +
  `${minimumBase + maxMinimum} are reserved: choose another version`;

/**
 * Follows the device id in the session of an upgrade entry that precedes accounts (P20). Releases before 0.3 halt at
 * that entry, and current code ignores it.
 */
export const haltSessionMark = '.halt@';

/** The same before erasures (P40), for 0.3.0, which ignores `haltSessionMark`. */
export const erasureSessionMark = '.halt2@';

/** The form in the header of a snapshot with accounts or a minimum (P20, D16). The true form follows later. */
export const haltingForm = 0xffff;
