import { effect, signal } from '@preact/signals';
import { chinese } from './chinese';

/** Text is an English text of the console. The compiler refuses one that has no translation. */
export type Text = keyof typeof chinese;

export const language = signal(localStorage.language ?? (navigator.language.startsWith('zh') ? 'zh' : 'en'));

effect(() => void (document.documentElement.lang = language.value));

/** t translates a text, and puts values in the place of {name}. */
export function t(text: Text, values: Record<string, string | number> = {}) {
  const translated = language.value === 'zh' ? chinese[text] : text;
  return translated.replace(/\{(\w+)\}/g, (whole, name) => String(values[name] ?? whole));
}

/** locale returns how numbers and times are written: as the browser does it, if it has the same language. */
export const locale = () => (navigator.language.startsWith(language.value) ? navigator.language : language.value);
