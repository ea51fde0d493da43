/** Tests the link preview's tags, and that public addresses come only from the build's environment. */
import { expect, test } from 'vitest';
import { previewTags } from '../../scripts/shared/link-preview.ts';
import { repositoryUrl, siteUrl } from '../../scripts/shared/site-addresses.ts';

const page = { path: 'lab/index.html', title: 'Lab', description: 'A visualizer' };

test.each(['https://ann.example/raft', 'https://ann.example/raft/'])('addresses are absolute under %s', (url) => {
  const tags = previewTags(page, siteUrl({ SITE_URL: url }));
  expect(tags).toContainEqual({ property: 'og:url', content: 'https://ann.example/raft/lab/' });
  expect(tags).toContainEqual({ property: 'og:image', content: 'https://ann.example/raft/preview.png' });
});

test.each([{}, { SITE_URL: '' }])('no address is absolute in the environment %j', (environment) => {
  const tags = previewTags(page, siteUrl(environment));
  expect(tags).toContainEqual({ property: 'og:image', content: '../preview.png' });
  expect(tags.map(({ property }) => property)).not.toContain('og:url');
});

test('the repository has an address only if the environment names it', () => {
  expect(repositoryUrl({})).toBeNull();
  const environment = { GITHUB_SERVER_URL: 'https://git.example', GITHUB_REPOSITORY: 'ann/raft' };
  expect(repositoryUrl(environment)).toBe('https://git.example/ann/raft');
});
