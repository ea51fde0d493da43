import 'flotilla/sync-status.css';
import { createApp } from 'vue';
import Rota from './Rota.vue';

createApp(Rota).mount('main');
