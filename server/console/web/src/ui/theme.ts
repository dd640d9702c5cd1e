import { useEffect, useState } from 'preact/hooks';
import { readStored, writeStored } from '../api/storage';

export type Theme = 'light' | 'dark';

const STORAGE_KEY = 'retrograph.theme';
const systemPrefersDark = matchMedia('(prefers-color-scheme: dark)');
const listeners = new Set<() => void>();

function systemTheme(): Theme {
  return systemPrefersDark.matches ? 'dark' : 'light';
}

function currentTheme(): Theme {
  const chosen = readStored(STORAGE_KEY);
  return chosen === 'light' || chosen === 'dark' ? chosen : systemTheme();
}

function applyTheme(): void {
  document.documentElement.dataset.theme = currentTheme();
  for (const listener of listeners) listener();
}

/** Applies the stored theme, or else follows the theme of the system. */
export function startTheme(): void {
  applyTheme();
  systemPrefersDark.addEventListener('change', applyTheme);
}

/** Switches to the other theme. After a switch back to the system's theme, the console follows the system again. */
export function toggleTheme(): void {
  const next: Theme = currentTheme() === 'dark' ? 'light' : 'dark';
  writeStored(STORAGE_KEY, next === systemTheme() ? undefined : next);
  applyTheme();
}

export function useTheme(): Theme {
  const [theme, setTheme] = useState(currentTheme);
  useEffect(() => {
    const listener = (): void => setTheme(currentTheme());
    listeners.add(listener);
    return () => listeners.delete(listener);
  }, []);
  return theme;
}

/** Returns the value of a colour token in the current theme, for a canvas, which cannot use CSS variables. */
export function tokenColor(token: `--color-${string}`): string {
  return getComputedStyle(document.documentElement).getPropertyValue(token).trim();
}
