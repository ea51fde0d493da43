import { bindForm } from 'flotilla';
import { days } from './rules.js';

export function showForm(draft, element) {
  element.innerHTML = `
    <form data-reload-safe>
      <button type="button">Step 1</button>
      <button type="button">Step 2</button>
      <fieldset>
        <label>Name <input id="name" name="name" /></label>
        <label>Phone <input id="phone" name="phone" /></label>
        <select id="day" name="day" size="4" aria-label="Day"></select>
      </fieldset>
      <fieldset hidden>
        <label>Note <textarea id="note" name="note"></textarea></label>
        <label><input id="hasCar" name="hasCar" type="checkbox" /> I have a car</label>
        <button>Sign up</button>
      </fieldset>
    </form>`;
  const form = element.querySelector('form');
  form.elements.day.append(...days.map((day) => new Option(day)));
  for (const [chosen, button] of form.querySelectorAll('[type=button]').entries()) {
    button.addEventListener('click', () => {
      for (const [index, step] of form.querySelectorAll('fieldset').entries()) step.hidden = index !== chosen;
    });
  }

  bindForm(draft, form);
  form.addEventListener('submit', (event) => {
    event.preventDefault();
    draft.submit({ id: crypto.randomUUID(), ...draft.getSnapshot() });
  });
}
