/** Returns the Wrangler to download. It is no dependency, because it needs a newer Node than the rest of the project. */
export function chooseWrangler(isDryRun) {
  const [major, minor] = process.versions.node.split('.').map(Number);
  if (major > 22 || (major === 22 && minor >= 19)) return 'wrangler@4';
  console.error(`Deploying needs Node 22.19 or newer for Cloudflare's Wrangler, and this is Node ${process.version}.`);
  if (!isDryRun) {
    console.error('Install it from https://nodejs.org, and run `npm run deploy` again.');
    process.exit(1);
  }
  console.error('This dry run uses an older Wrangler.');
  return 'wrangler@4.86';
}
