/** The commands that `flotilla create` suggests. They have no comments, which zsh and cmd.exe take for arguments. */

/** Returns the commands that install, run, test and deploy a project, as far as it has scripts for them. */
export function nextCommands(scripts: Readonly<Record<string, string>>): string[] {
  const commands = ['npm install'];
  if ('dev' in scripts) commands.push('npm run dev');
  else if ('start' in scripts) commands.push('npm start');
  if ('test' in scripts) commands.push('npm test');
  if ('deploy' in scripts) commands.push('npm run deploy');
  return commands;
}

/** Returns a `cd` command that can be pasted into the shells of a platform. */
export function changeDirectory(folder: string, platform: NodeJS.Platform): string {
  // `cd` takes these for options, or for entries of its directory stack.
  const path = /^[-+]/.test(folder) ? `./${folder}` : folder;
  if (/^[\w./-]+$/.test(path)) return `cd ${path}`;
  // Both cmd.exe and PowerShell accept double quotes, which a Windows path cannot contain.
  return platform === 'win32' ? `cd "${path}"` : `cd '${path.replaceAll("'", "'\\''")}'`;
}
