import { effect, signal } from '@preact/signals';

const prefersDark = matchMedia('(prefers-color-scheme: dark)');
const chosenTheme = (): string => localStorage.theme ?? (prefersDark.matches ? 'dark' : 'light');

/** theme is light or dark. It follows the system until the user chooses one. */
export const theme = signal(chosenTheme());

prefersDark.addEventListener('change', () => (theme.value = chosenTheme()));
effect(() => void (document.documentElement.dataset.theme = theme.value));
