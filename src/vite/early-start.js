// The script that `fastStart()` of flotilla/vite adds to a build. It runs while the page's own script downloads.
// Every step may fail or come too late: the library then does it as usual.
{
  const { url, iceServers } = document.currentScript.dataset;
  const key = Symbol.for('flotilla.early-socket');
  const unusedMs = 30_000;

  // `browser/early-socket.ts` takes the socket over, and sets the global to null.
  const dial = async () => {
    const socket = new WebSocket(new URL(url, location.href).href.replace(/^http/, 'ws'));
    const early = { socket, events: [] };
    globalThis[key] = early;
    socket.onmessage = (event) => early.events.push(event);
    // The socket has sent the cookies of the user who signs out, so the next user must not get it.
    const signOuts = new BroadcastChannel('flotilla.sign-out');
    const closeIfUnused = () => {
      signOuts.close();
      if (globalThis[key] === early) socket.close();
    };
    signOuts.onmessage = closeIfUnused;
    setTimeout(closeIfUnused, unusedMs);
    for (const event of ['pagehide', 'offline']) addEventListener(event, closeIfUnused);
  };

  // Only for a first visit. Later, the script comes from a cache, and these steps would delay the stored data.
  const warmUp = async () => {
    if (navigator.serviceWorker?.controller || (await indexedDB.databases()).length > 0) return;
    // The first database creates the origin's files. The aborted upgrade leaves none behind.
    const request = indexedDB.open('flotilla.warm-up');
    request.onupgradeneeded = () => request.transaction.abort();
    request.onerror = (event) => event.preventDefault();
    if (iceServers === undefined) return;
    // The first connection starts the browser's WebRTC threads. Without a description, it sends nothing.
    new RTCPeerConnection().close();
    await (await fetch(iceServers)).text();
  };

  // A link to a group has a fragment. Other visits may open no group, and must not use up the server's quota.
  if (location.hash !== '' && navigator.onLine && !(key in globalThis)) void Promise.allSettled([dial(), warmUp()]);
}
