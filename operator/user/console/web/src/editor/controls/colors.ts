const COLORS = ['var(--accent-solid)', '#d9820b', '#13a597', '#d2529d'];

/** An attachment that sets `--color` to the color of a backend, which is the same in its slider and in the bar. */
export const colorOf = (backend: number) => (element: HTMLElement) =>
  element.style.setProperty('--color', COLORS[backend % COLORS.length] ?? null);
