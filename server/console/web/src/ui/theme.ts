import { useEffect, useState } from 'preact/hooks';

export type Theme = 'light' | 'dark';

const STORAGE_KEY = 'retrograph.theme';
const systemPrefersDark = matchMedia('(prefers-color-scheme: dark)');
const listeners = new Set<() => void>();

function systemTheme(): Theme {
  return systemPrefersDark.matches ? 'dark' : 'light';
}

function currentTheme(): Theme {
  const chosen = localStorage.getItem(STORAGE_KEY);
  return chosen === 'light' || chosen === 'dark' ? chosen : systemTheme();
}

function applyTheme(): void {
  document.documentElement.dataset['theme'] = currentTheme();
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
  if (next === systemTheme()) localStorage.removeItem(STORAGE_KEY);
  else localStorage.setItem(STORAGE_KEY, next);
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
  const probe = document.body.appendChild(document.createElement('span'));
  probe.style.color = `var(${token})`;
  const { color } = getComputedStyle(probe);
  probe.remove();
  return color;
}
