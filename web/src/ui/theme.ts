import { createStore } from './store';

export type Theme = 'light' | 'dark';

const system = matchMedia('(prefers-color-scheme: dark)');
const store = createStore<Theme>('light');

function apply() {
  const chosen = localStorage.getItem('theme');
  const theme = chosen === 'light' || chosen === 'dark' ? chosen : system.matches ? 'dark' : 'light';
  document.documentElement.dataset.theme = theme;
  store.set(theme);
}
system.addEventListener('change', apply);
apply();

/** The theme follows the system until the user chooses one. */
export const useTheme = store.useValue;

export function setTheme(theme: Theme) {
  localStorage.setItem('theme', theme);
  apply();
}
