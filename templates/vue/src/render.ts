/** Renders the page. `main.ts` loads this file, and with it the framework, while the group opens. */
import { createApp } from 'vue';
import App from './App.vue';
import { guardDoubleClick } from './double-click.ts';
import { showFailure } from './failure.ts';

addEventListener('click', guardDoubleClick, { capture: true });

const app = createApp(App);
app.config.errorHandler = showFailure;
app.mount('#root');
