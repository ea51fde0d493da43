/** Renders the page. `main.ts` loads this file, and with it the framework, while the group opens. */
import { mount } from 'svelte';
import App from './App.svelte';
import { guardDoubleClick } from './double-click.ts';

addEventListener('click', guardDoubleClick, { capture: true });

const target = document.querySelector('#root')!;
target.replaceChildren(); // `mount` appends
mount(App, { target });
