import { Store } from './store.ts';

export type ThemePreference = 'system' | 'light' | 'dark';

export interface Theme {
  readonly preference: ThemePreference;
  readonly isDark: boolean;
}

const STORAGE_KEY = 'odradek.theme';
const systemDark = matchMedia('(prefers-color-scheme: dark)');

export const themeStore = new Store<Theme>({ preference: 'system', isDark: systemDark.matches });

export function startTheme(): void {
  applyTheme(storedPreference());
  systemDark.addEventListener('change', () => applyTheme(themeStore.value.preference));
  addEventListener('storage', () => applyTheme(storedPreference()));
}

export function setTheme(preference: ThemePreference): void {
  applyTheme(preference);
  try {
    localStorage.setItem(STORAGE_KEY, preference);
  } catch {
    // Without storage, the choice lasts until the page is reloaded.
  }
}

function applyTheme(preference: ThemePreference): void {
  document.documentElement.dataset['theme'] = preference;
  const isDark = preference === 'system' ? systemDark.matches : preference === 'dark';
  themeStore.set({ preference, isDark });
}

function storedPreference(): ThemePreference {
  try {
    const stored = localStorage.getItem(STORAGE_KEY);
    return stored === 'light' || stored === 'dark' ? stored : 'system';
  } catch {
    return 'system';
  }
}
