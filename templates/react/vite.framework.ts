/** The framework's plugin, for vite.config.ts. */
export { default as framework } from '@vitejs/plugin-react';
