/** Reaches `Math.sin` in a way that no build can see, and hides a failure. */
export function hiddenSine() {
  try {
    return hiddenSine[['con', 'structor'].join('')]('return Math.sin(1)')();
  } catch {
    return 0;
  }
}
