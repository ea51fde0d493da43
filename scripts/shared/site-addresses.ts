/** The public addresses of the site and of its repository. Only the environment of a build knows them. */
type Environment = Readonly<Record<string, string | undefined>>;

/** Returns `SITE_URL` with a trailing slash; null if it is not set. */
export function siteUrl({ SITE_URL: url }: Environment = process.env): string | null {
  return url ? new URL(url.replace(/\/?$/, '/')).href : null;
}

/** Returns the repository's address from the variables that GitHub Actions sets; null elsewhere. */
export function repositoryUrl(environment: Environment = process.env): string | null {
  const { GITHUB_SERVER_URL: server, GITHUB_REPOSITORY: repository } = environment;
  return server && repository ? new URL(`${server}/${repository}`).href : null;
}
