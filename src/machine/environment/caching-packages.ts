/**
 * The packages that keep the first time zone or locale that they see, for the rules and the page alike. In a member
 * that emulates its group's region, one of the two would get the other's. Development mode and `flotilla release`
 * therefore refuse them in rules that have the group's region.
 */

const remedies = {
  luxon: 'pass `zone` and `locale` wherever the rules create a `DateTime`',
  '@internationalized/date': 'name the zone in each call of the rules, instead of `getLocalTimeZone()`',
};

export type CachingPackage = keyof typeof remedies;

export const cachingPackages = Object.keys(remedies) as readonly CachingPackage[];

/** Fits into the reason of a rejection. */
export const cachingRefusal = (name: CachingPackage): string =>
  `The rules use ${name}, which caches one time zone or locale for both them and the page, so a user abroad would ` +
  `get wrong results. Set \`utc: false\` in \`defineMachine\`, and ${remedies[name]}.`;
