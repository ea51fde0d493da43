/**
 * Corrects the ARIA roles and names in the templates of VitePress's default theme, which nests buttons in buttons and
 * leaves content outside landmarks. The build fails if an upgrade of VitePress changes one of these places.
 */
import { basename } from 'node:path';

type Correction = readonly [wrong: string | RegExp, right: string];

const corrections: Readonly<Record<string, readonly Correction[]>> = {
  // The heading of a collapsible chapter is the button. The caret inside it is only a picture.
  'VPSidebarItem.vue': [
    [':role="itemRole"', ':role="collapsible ? itemRole : undefined"'],
    [
      ':tabindex="item.items && 0"',
      ':tabindex="collapsible ? 0 : undefined" :aria-expanded="collapsible ? !collapsed : undefined"',
    ],
    [/role="button"\s+aria-label="toggle section"[^>]*/g, ''],
  ],
  'VPLocalNav.vue': [[':class="classes"', '$& role="navigation" aria-label="Menu and outline"']],
  'NotFound.vue': [
    ['class="NotFound"', '$& role="main"'],
    [/:aria-label="theme\.notFound[^"]*"/g, ''],
  ],
  // The shortcut is no part of the button's name. The stylesheet draws its letter, as VitePress's draws "Ctrl".
  'VPNavBarSearchButton.vue': [['>K</kbd>', '></kbd>']],
  // The search is a dialog, and each result's link is the option.
  'VPLocalSearchBox.vue': [
    [/role="button"\s+:aria-owns=[^>]*?aria-haspopup="listbox"/g, 'role="dialog" aria-modal="true"'],
    [/(:id="'localsearch-item-[^>]*role="option")\s*>\s*<a/g, 'role="none"><a $1'],
    ['<kbd :aria-label', '<kbd role="img" :aria-label'],
    ['aria-labelledby="localsearch-label"', ':aria-label="buttonText"'],
  ],
};

function correct(source: string, id: string): string | undefined {
  return corrections[basename(id)]?.reduce((text, [wrong, right]) => {
    const corrected = text.replaceAll(wrong, right);
    if (corrected === text) throw new Error(`${id} no longer contains ${wrong}: update its correction`);
    return corrected;
  }, source);
}

/** A plugin for VitePress's own version of Vite. */
export const accessibleTheme: { name: string; enforce: 'pre'; transform: typeof correct } = {
  name: 'accessible-theme',
  enforce: 'pre',
  transform: correct,
};
