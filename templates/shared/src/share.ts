/** Fills and opens the Share dialog of index.html. */
import { inviteLink } from 'flotilla';
import type { AppGroup } from './group.ts';

export function share(group: AppGroup) {
  const dialog = document.querySelector<HTMLDialogElement>('#share')!;
  const link = dialog.querySelector('input')!;
  link.value = inviteLink(group.invite);

  const hints = ['Anybody with this link can make changes. Bookmark it to come back.'];
  if (!group.status().server?.isHosted) hints.push('Keep this page open until the others have joined.');
  if (location.hostname === 'localhost') hints.push('Until you deploy, it works only on this computer.');
  dialog.querySelector('p')!.textContent = hints.join(' ');

  const copy = dialog.querySelector('button')!;
  copy.textContent = 'Copy link';
  copy.onclick = () =>
    navigator.clipboard.writeText(link.value).then(
      () => (copy.textContent = 'Copied'),
      () => (copy.textContent = 'Select the link to copy it'),
    );
  dialog.showModal();
  link.select();
}
