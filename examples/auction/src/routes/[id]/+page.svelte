<script lang="ts">
  import { openRoom } from 'flotilla';
  import { useOpenGroup, usePresence, useReplicated, useSyncStatus } from 'flotilla/svelte';
  import 'flotilla/sync-status.css';
  import { version } from '$app/env';
  import { auction, increment } from '../../lib/auction.ts';

  const { data } = $props();
  const opened = useOpenGroup(
    openRoom,
    // A bid that is still unsent when its tab closes should not be placed at the next visit.
    () => ({ machine: auction, server: data.server, outbox: false }),
    () => data.server,
  );
  const replicated = useReplicated(opened, { initial: () => data.lot });
  const sync = useSyncStatus(opened, {
    noun: 'auction',
    // A refused bid is out of date, so it is not kept for a retry.
    onError: () => false,
    async checkForUpdate() {
      const site = await (await fetch('/_app/version.json', { cache: 'no-store' })).json();
      return site.version !== version && site.version;
    },
  });
  const presence = usePresence(opened, ({ all }) => all.flatMap(({ user }) => user ?? []));
  $effect(() => presence.set({}));

  const group = $derived(opened.current.status === 'open' ? opened.current.group : null);
  const lot = $derived(replicated.current);
  const watching = $derived(new Set(presence.current));
  let problem = $state('');

  // This only redraws the countdown. The machine's `due` ends the auction.
  let time = $derived(data.time);
  $effect(() => {
    const redraw = setInterval(() => (time = group?.time() ?? data.time), 200);
    return () => clearInterval(redraw);
  });

  function bid() {
    problem = '';
    group?.propose({ op: 'bid', price: lot.price + increment }).catch((error) => (problem = error.userMessage));
  }
</script>

{#if opened.current.status === 'opening' || sync.current.state !== 'blocked'}
  <h1>{lot.item}</h1>
  {#if lot.closedAt === null}
    <p role="timer">{Math.max(0, Math.ceil((lot.endsAt - time) / 1000))} s left</p>
    <p role="status">{lot.bidder ? `${lot.bidder} leads with $${lot.price}` : 'No bids yet'}</p>
    <button disabled={!group} onclick={bid}>Bid ${lot.price + increment}</button>
  {:else}
    <p role="status">{lot.bidder ? `Sold to ${lot.bidder} for $${lot.price}` : 'Not sold'}</p>
    <p>Closed on {new Date(lot.closedAt).toUTCString()}</p>
  {/if}
  <p role="alert">{problem}</p>
  {#if watching.size > 0}<p>Watching: {[...watching].sort().join(', ')}</p>{/if}
{/if}
<div {@attach sync.current.show}></div>
