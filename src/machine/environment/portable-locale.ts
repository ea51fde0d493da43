/**
 * The locales that every supported engine has. Chromium has the fewest: only the languages into which it is translated.
 * The list decides the locale of strict rules (C39), so it is a stored format, and must not change.
 */

/** Each language, followed by its scripts and regions. */
const languages = [
  'af ZA',
  'am ET',
  'ar AE DZ EG IQ JO KW MA SA TN',
  'bg BG',
  'bn BD IN',
  'ca ES',
  'cs CZ',
  'da DK',
  'de AT BE CH DE LU',
  'el GR',
  'en AU CA GB HK IE IN KE NG NZ PH PK SG US ZA',
  'es 419 AR BO CL CO CR DO EC ES GT MX PE US UY VE',
  'et EE',
  'fa IR',
  'fi FI',
  'fil PH',
  'fr BE CA CH FR LU MA',
  'gu IN',
  'he IL',
  'hi IN',
  'hr HR',
  'hu HU',
  'id ID',
  'it CH IT',
  'ja JP',
  'kn IN',
  'ko KR',
  'lt LT',
  'lv LV',
  'ml IN',
  'mr IN',
  'ms MY',
  'nb NO',
  'nl BE NL',
  'no',
  'pl PL',
  'pt BR PT',
  'ro RO',
  'ru RU',
  'sk SK',
  'sl SI',
  'sr Latn RS',
  'sv SE',
  'sw KE TZ',
  'ta IN',
  'te IN',
  'th TH',
  'tr TR',
  'uk UA',
  'ur PK',
  'vi VN',
  'zh Hans Hant CN HK TW',
];

export const portableLocales: ReadonlySet<string> = new Set(
  languages.flatMap((line) => {
    const [language = '', ...variants] = line.split(' ');
    return [language, ...variants.map((variant) => `${language}-${variant}`)];
  }),
);

/** Returns the closest locale of the list: the tag's first two parts, its language, or else `en-US`. */
export function portableLocale(tag: string): string {
  const [language = '', variant = ''] = tag.split('-');
  return [`${language}-${variant}`, language].find((candidate) => portableLocales.has(candidate)) ?? 'en-US';
}
