/** Recognizes what newsletters, advertisements and social networks add to the query of a link. */

/** Only names that no application would use for its own content, so not `ref`, `source` or `si`. */
const trackingNames = [
  '(utm|mtm|hsa|gad)_\\w+',
  'pk_(campaign|kwd|keyword|source|medium|content|cid)',
  '(fb|g|d|tw|tt|y|ys)clid',
  'msclkid|gclsrc|[gw]braid|srsltid|_ga|_gl',
  'igshid|igsh|mibextid|li_fat_id|rdt_cid|sccid|epik|irclickid',
  'mc_[ce]id|_hsenc|_hsmi|__hs(sc|tc|fp)|hsctatracking|mkt_tok|_kx|vero_(id|conv)|ck_subscriber_id|ml_subscriber(_hash)?',
];
const trackingParameter = /* @__PURE__ */ new RegExp(`^(${trackingNames.join('|')})(=|$)`, 'i');

/** Returns a `location.search` without its tracking parameters. The others keep their order and their spelling. */
export function withoutTracking(search: string): string {
  const parameters = search.slice(1).split('&');
  const query = parameters.filter((parameter) => !trackingParameter.test(parameter)).join('&');
  return query && `?${query}`;
}
