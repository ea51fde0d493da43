import { createApp } from 'vue';
import App from './App.vue';
import { guardDoubleClick } from './double-click.ts';
import { showFailure } from './group.ts';
import './style.css';

addEventListener('click', guardDoubleClick, { capture: true });

const app = createApp(App);
app.config.errorHandler = showFailure;
app.mount('#root');
