import { effect, signal } from '@preact/signals';
import type { chinese } from './chinese';

/** Text is an English text of the console. The compiler refuses one that has no translation. */
export type Text = keyof typeof chinese;

export const language = signal(localStorage.language ?? (navigator.language.startsWith('zh') ? 'zh' : 'en'));

const translations = signal<typeof chinese>();

/** loadTexts fetches the Chinese texts if they are needed. The console stays English if that fails. */
export async function loadTexts() {
  if (language.value !== 'zh') return;
  await import('./chinese').then((module) => (translations.value = module.chinese), console.warn);
}

effect(() => {
  document.documentElement.lang = language.value;
  loadTexts();
});

/** t translates a text, and puts values in the place of {name}. */
export function t(text: Text, values: Record<string, string | number> = {}) {
  const translated = (language.value === 'zh' && translations.value?.[text]) || text;
  return translated.replace(/\{(\w+)\}/g, (whole, name) => String(values[name] ?? whole));
}

/** locale returns how numbers and times are written: as the browser does it, if it has the same language. */
export const locale = () => (navigator.language.startsWith(language.value) ? navigator.language : language.value);
