import { createApp } from 'vue';
import App from './App.vue';
import { showFailure } from './group.ts';
import './style.css';

const app = createApp(App);
app.config.errorHandler = showFailure;
app.mount('#root');
