import { createApp } from 'vue';
import ShiftForm from './ShiftForm.vue';

export const showForm = (draft, element) => createApp(ShiftForm, { draft }).mount(element);
