/** Tells from environment variables what a build is for. */
import { Refusal } from './refusal.ts';

export type Variables = Readonly<Record<string, string | undefined>>;

const kinds = ['production', 'preview', 'local'] as const;

/** `production` is a deployment, `preview` is published beside the live site, and `local` is any other build. */
export type BuildKind = (typeof kinds)[number];

/** A service that builds and publishes each push. */
interface BuildHost {
  /** The variable that is set in all its builds. */
  readonly mark: string;
  kind(env: Variables): BuildKind;
  /** Returns the URL of the live site. */
  site?(env: Variables): string | undefined;
}

export const isSet = (value = ''): boolean => !['', '0', 'false'].includes(value.toLowerCase());

/** Returns the branch that is built, on a host that tells a preview by nothing else. */
export const branchOf = (env: Variables): string | undefined =>
  env.WORKERS_CI_BRANCH ?? env.CF_PAGES_BRANCH ?? (env.AWS_PULL_REQUEST_ID ? undefined : env.AWS_BRANCH);

/** Never guesses `preview`: on the live site, such a build would lock everybody out of their groups. */
function kindOfBranch(branch: string | undefined, { FLOTILLA_PRODUCTION_BRANCH: production }: Variables): BuildKind {
  if (!branch) return 'production';
  if (production) return branch === production ? 'production' : 'preview';
  if (branch === 'main' || branch === 'master') return 'production';
  throw new Refusal(
    `This host does not say whether the branch ${branch} is the live site or a preview.`,
    "Find the production branch in the host's settings, and name it in the build variable FLOTILLA_PRODUCTION_BRANCH.",
  );
}

function kindOfStage(stage: string | undefined): BuildKind {
  if (!stage || stage === 'production') return 'production';
  return stage === 'dev' || stage === 'development' ? 'local' : 'preview';
}

const hosts: readonly BuildHost[] = [
  { mark: 'WORKERS_CI', kind: (env) => kindOfBranch(env.WORKERS_CI_BRANCH, env) },
  // `CF_PAGES_URL` is the address of the new deployment, not that of the live site.
  { mark: 'CF_PAGES', kind: (env) => kindOfBranch(env.CF_PAGES_BRANCH, env) },
  { mark: 'NETLIFY', kind: (env) => kindOfStage(env.CONTEXT), site: (env) => env.URL },
  {
    mark: 'VERCEL',
    kind: (env) => kindOfStage(env.VERCEL_ENV),
    site: ({ VERCEL_PROJECT_PRODUCTION_URL: domain }) => domain && `https://${domain}`,
  },
  {
    mark: 'RENDER',
    kind: (env) => (isSet(env.IS_PULL_REQUEST) ? 'preview' : 'production'),
    site: (env) => env.RENDER_EXTERNAL_URL,
  },
  // AWS Amplify
  { mark: 'AWS_BRANCH', kind: (env) => (env.AWS_PULL_REQUEST_ID ? 'preview' : kindOfBranch(env.AWS_BRANCH, env)) },
];

const hostOf = (env: Variables): BuildHost | undefined => hosts.find(({ mark }) => isSet(env[mark]));

export const isOnBuildHost = (env: Variables): boolean => hostOf(env) !== undefined;

/** Returns the URL of the live site, if the host names it. */
export function siteOfHost(env: Variables): string | undefined {
  const site = hostOf(env)?.site?.(env);
  return site === '' ? undefined : site;
}

/** @throws Refusal if the variables leave it open */
export function buildKind(env: Variables): BuildKind {
  const given = env.FLOTILLA_BUILD;
  if (!given) return hostOf(env)?.kind(env) ?? 'local';
  const kind = kinds.find((each) => each === given);
  if (kind === undefined) throw new Refusal(`FLOTILLA_BUILD must be production, preview or local, not "${given}".`);
  return kind;
}
