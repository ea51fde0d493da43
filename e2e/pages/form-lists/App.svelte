<script>
  import { applyEdit, byName } from '../../../test/bindings/form-edits.ts';

  const { draft, edits } = $props();
  // A derived value is updated only by a new object.
  const address = $derived($draft.address);

  function change() {
    for (const edit of edits()) {
      const { kind, from, to, text } = edit;
      const { rows } = $draft;
      if (kind === 'set') draft.set({ note: text });
      else if (kind === 'swap') [$draft.rows[from], $draft.rows[to]] = [rows[to], rows[from]];
      else if (kind === 'sort') $draft.rows = rows.toSorted(byName);
      else if (kind === 'move') {
        const moved = rows.splice(from, 1);
        $draft.rows = rows;
        rows.splice(to, 0, ...moved);
        // oxlint-disable-next-line no-self-assign -- this is how a Svelte handler reports a change in place
        $draft = $draft;
      } else {
        applyEdit($draft, edit);
        // oxlint-disable-next-line no-self-assign -- this is how a Svelte handler reports a change in place
        $draft = $draft;
      }
    }
  }
</script>

<form onsubmit={(event) => (event.preventDefault(), draft.submit($draft))}>
  <input bind:value={$draft.note} name="note" />
  <input bind:value={$draft.address.city} name="address.city" />
  <input
    value={address.street}
    oninput={({ target }) => ($draft.address.street = target.value)}
    name="address.street"
  />
  {#each $draft.rows as row, i}
    <input bind:value={row.name} name="rows.{i}.name" />
    <input bind:value={row.meal.dish} name="rows.{i}.meal.dish" />
    <button type="button" class="clear" onclick={() => ((row.name = ''), (row.meal.dish = ''))}>Clear</button>
  {/each}
  <button id="change" type="button" onclick={change}>Change</button>
</form>
