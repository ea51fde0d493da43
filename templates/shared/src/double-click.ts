/** The control on which the latest single or double click began. */
let pressed: Element | null = null;

/**
 * Makes a double click one action. Its first click can remove a row or open a dialog, so that the second would press
 * another button, or it can clear a form, which the second would submit again. Other buttons, such as Undo, repeat.
 */
export function guardDoubleClick(event: MouseEvent) {
  const control = event.target instanceof Element ? event.target.closest('button, a') : null;
  const isSubmit = control instanceof HTMLButtonElement && control.type === 'submit' && control.form !== null;
  if (event.detail <= 1) pressed = control;
  else if (control && (control !== pressed || isSubmit)) {
    event.preventDefault();
    event.stopPropagation();
  }
}
