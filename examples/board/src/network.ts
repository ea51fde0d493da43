/** The addresses of the Worker. They are relative to the page, and Vite serves them on your computer. */
export const network = {
  signaling: '/signaling',
  iceServers: () => fetch('/ice-servers').then((response) => response.json()),
};
