// Preferences of this browser. A browser can refuse storage; a preference then lasts until the next load.

export function stored(name: string): string | null {
  try {
    return localStorage.getItem(`shardway.${name}`);
  } catch {
    return null;
  }
}

export function store(name: string, value: string): void {
  try {
    localStorage.setItem(`shardway.${name}`, value);
  } catch {
    return;
  }
}
