<script lang="ts">
  import { page } from '$app/state';

  const { data, children } = $props();
</script>

{#if data.user}
  <p><a href="/">Auction</a> · Signed in as {data.user}</p>
  {@render children()}
{:else}
  <h1>Auction</h1>
  <form method="POST" action="/?/signIn">
    <input type="hidden" name="id" value={page.params.id ?? ''} />
    <label>Your name <input name="user" required pattern={'.{0,40}'} title="At most 40 characters" /></label>
    <button>Sign in</button>
  </form>
{/if}
