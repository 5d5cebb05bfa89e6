// The small parts that most pages have.
import { signal } from '@preact/signals';
import type { ComponentChildren } from 'preact';
import { useEffect, useId, useRef, useState } from 'preact/hooks';
import { messageOf } from '../lib/api';
import { count, moment } from '../lib/format';
import { t } from '../lib/language';
import { type Polled, refresh } from '../lib/poll';
import { parameter, setParameters } from '../lib/route';

export type Tone = 'good' | 'warn' | 'bad' | 'busy' | 'quiet';

interface Parent {
  children?: ComponentChildren;
}

/** Title is the head of a page. Its children are the actions. */
export function Title(
  props: Parent & { text: string; parent?: [text: string, href: string]; badge?: ComponentChildren },
) {
  useEffect(() => void (document.title = `${props.text} · Penstock`), [props.text]);
  return (
    <header class="title">
      {props.parent && <a href={props.parent[1]}>{props.parent[0]}</a>}
      <h1 title={props.text}>{props.text}</h1>
      {props.badge}
      <div class="actions">{props.children}</div>
    </header>
  );
}

export function Card(props: Parent & { title?: string; actions?: ComponentChildren }) {
  return (
    <section class="card">
      {props.title && (
        <header>
          <h2>{props.title}</h2>
          <div class="actions">{props.actions}</div>
        </header>
      )}
      {props.children}
    </section>
  );
}

export const Badge = ({ tone, children }: Parent & { tone: Tone }) => <span class={`badge ${tone}`}>{children}</span>;

export const Notice = ({ tone, children }: Parent & { tone: Tone }) => (
  <div class={`notice ${tone}`} role={tone === 'bad' ? 'alert' : 'status'}>
    {children}
  </div>
);

export const Warnings = ({ of }: { of?: string[] }) => (
  <>
    {of?.map((text) => (
      <Notice tone="warn">{text}</Notice>
    ))}
  </>
);

export const Empty = ({ children }: Parent) => <div class="empty">{children}</div>;

/** Code is a block of text that may be long. */
export const Code = ({ text }: { text: string }) => <pre tabIndex={0}>{text}</pre>;

export const Time = ({ at }: { at: string }) => (
  <time dateTime={at} title={at}>
    {moment(at)}
  </time>
);

/** Loaded shows the data of a poll, or why there is none. */
export function Loaded<T>({ from, children }: { from: Polled<T>; children: (data: T) => ComponentChildren }) {
  if (from.error) return <Notice tone="bad">{from.error.message}</Notice>;
  return <>{from.data ? children(from.data) : <div class="loading">{t('Loading…')}</div>}</>;
}

export function Tabs(props: { label: string; current: string; tabs: [id: string, text: string, href: string][] }) {
  return (
    <nav class="tabs" aria-label={props.label}>
      {props.tabs.map(([id, text, href]) => (
        <a href={href} aria-current={id === props.current ? 'page' : undefined}>
          {text}
        </a>
      ))}
    </nav>
  );
}

/** Choice is a row of buttons of which one is pressed. */
export function Choice(props: {
  label: string;
  value: string;
  options: [string, string][];
  onChange(value: string): void;
}) {
  return (
    <div class="choice" role="group" aria-label={props.label}>
      {props.options.map(([value, text]) => (
        <button type="button" key={value} aria-pressed={value === props.value} onClick={() => props.onChange(value)}>
          {text}
        </button>
      ))}
    </div>
  );
}

/** Input is a field with a label. */
export function Input(props: {
  label: string;
  value: string;
  onChange(value: string): void;
  hint?: string;
  placeholder?: string;
  type?: 'password' | 'number' | 'datetime-local';
  required?: boolean;
  disabled?: boolean;
  problem?: string; // the browser does not submit the form while there is one
  autocomplete?: string;
}) {
  const id = useId();
  return (
    <div class="input">
      <label for={id}>{props.label}</label>
      <input
        id={id}
        type={props.type as 'text'}
        value={props.value}
        placeholder={props.placeholder}
        required={props.required}
        disabled={props.disabled}
        ref={(input) => input?.setCustomValidity(props.problem ?? '')}
        autocomplete={props.autocomplete ?? 'off'}
        spellcheck={false}
        aria-describedby={props.hint && id + 'hint'}
        onInput={(event) => props.onChange(event.currentTarget.value)}
      />
      {props.hint && <small id={id + 'hint'}>{props.hint}</small>}
    </div>
  );
}

export function Select(props: {
  label: string;
  value: string;
  options: [string, string][];
  hint?: string;
  required?: boolean;
  disabled?: boolean;
  onChange(value: string): void;
}) {
  const id = useId();
  return (
    <div class="input">
      <label for={id}>{props.label}</label>
      <select
        id={id}
        required={props.required}
        disabled={props.disabled}
        aria-describedby={props.hint && id + 'hint'}
        value={props.value}
        onChange={(event) => props.onChange(event.currentTarget.value)}
      >
        {props.options.map(([value, text]) => (
          <option value={value}>{text}</option>
        ))}
      </select>
      {props.hint && <small id={id + 'hint'}>{props.hint}</small>}
    </div>
  );
}

export const Check = (props: { label: string; value: boolean; onChange(value: boolean): void }) => (
  <label class="check">
    <input type="checkbox" checked={props.value} onChange={(event) => props.onChange(event.currentTarget.checked)} />
    {props.label}
  </label>
);

/** Filter is the field for the parameter q of the address. The key / leads to it. */
export function Filter({ label }: { label: string }) {
  return (
    <input
      type="search"
      class="filter"
      aria-label={label}
      placeholder={label}
      value={parameter('q')}
      onKeyDown={(event) => event.key === 'Enter' && event.preventDefault()} // it would submit a form around the field
      onInput={(event) => setParameters({ q: event.currentTarget.value, offset: '', before: '' })}
    />
  );
}

export const pageSize = 50;

/** Pager changes the parameter offset of the address. */
export function Pager({ total }: { total: number }) {
  const offset = Number(parameter('offset'));
  if (total <= pageSize && !offset) return null;
  const range = { from: count(offset + 1), to: count(Math.min(offset + pageSize, total)), total: count(total) };
  return (
    <footer class="pager">
      <span>{t('{from}–{to} of {total}', range)}</span>
      <button disabled={!offset} onClick={() => setParameters({ offset: Math.max(offset - pageSize, 0) || '' })}>
        {t('Previous')}
      </button>
      <button disabled={offset + pageSize >= total} onClick={() => setParameters({ offset: offset + pageSize })}>
        {t('Next')}
      </button>
    </footer>
  );
}

/** toast says for a moment that something was done. One about an error stays until it is closed, or the page is left. */
export const toast = signal<{ tone: Tone; text: string }>();

export function tell(text: string) {
  const shown = (toast.value = { tone: 'good' as Tone, text });
  setTimeout(() => toast.value === shown && (toast.value = undefined), 5000);
}

/** Action is a button that makes a change, or opens a dialog. It says so if the user lacks the right. */
export function Action(
  props: Parent & { kind?: 'primary' | 'danger'; allowed?: boolean; done?: string; onClick(): unknown },
) {
  const [isBusy, setBusy] = useState(false);
  const isRefused = props.allowed === false;

  async function act() {
    if (isBusy || isRefused) return;
    setBusy(true);
    try {
      await props.onClick();
      if (props.done) {
        tell(props.done);
        refresh();
      }
    } catch (error) {
      toast.value = { tone: 'bad', text: messageOf(error) };
    }
    setBusy(false);
  }

  // A disabled button would lose the focus, and could not be reached to learn the reason.
  return (
    <button
      type="button"
      class={props.kind}
      aria-disabled={isBusy || isRefused}
      title={isRefused ? t('You are not authorized to do this.') : undefined}
      onClick={act}
    >
      {props.children}
    </button>
  );
}

const dialog = signal<ComponentChildren>();

/** open shows a Dialog. */
export const open = (content: ComponentChildren) => void (dialog.value = content);

export const OpenDialog = () => <>{dialog.value}</>;

addEventListener('hashchange', () => {
  open(undefined);
  if (toast.value?.tone === 'bad') toast.value = undefined;
});

/**
 * Dialog asks before a change. It closes when onSubmit has succeeded, unless that returns false, and shows its error
 * otherwise. With mustType, the user has to type that name first.
 */
export function Dialog(
  props: Parent & {
    title: string;
    action?: string;
    danger?: boolean;
    mustType?: string;
    closeText?: string;
    onSubmit?(): Promise<unknown>;
  },
) {
  const element = useRef<HTMLDialogElement>(null);
  const [typed, setTyped] = useState('');
  const [error, setError] = useState('');
  const [isBusy, setBusy] = useState(false);
  const isBlocked = isBusy || (props.mustType !== undefined && typed !== props.mustType);
  useEffect(() => element.current!.showModal(), []);

  async function submit(event: Event) {
    event.preventDefault();
    if (isBlocked) return;
    setBusy(true);
    setError('');
    const address = location.href;
    try {
      if ((await props.onSubmit?.()) !== false) element.current?.close();
      if (location.href === address) refresh(); // otherwise what the page shows may have been deleted
    } catch (error) {
      setError(messageOf(error));
    }
    setBusy(false);
  }

  return (
    <dialog ref={element} aria-label={props.title} onClose={() => open(undefined)}>
      <form onSubmit={submit}>
        <h2>{props.title}</h2>
        {props.children}
        {props.mustType !== undefined && (
          <Input label={t('Type {name} to confirm', { name: props.mustType })} value={typed} onChange={setTyped} />
        )}
        {error && <Notice tone="bad">{error}</Notice>}
        <footer class="actions">
          <button type="button" onClick={() => element.current!.close()}>
            {props.closeText ?? (props.action ? t('Cancel') : t('Close'))}
          </button>
          {props.action && (
            <button class={props.danger ? 'primary danger' : 'primary'} aria-disabled={isBlocked}>
              {props.action}
            </button>
          )}
        </footer>
      </form>
    </dialog>
  );
}

/** Figure is a number with its name. */
export function Figure(props: { label: string; value: string; href?: string; tone?: Tone }) {
  const Tag = props.href ? 'a' : 'div';
  return (
    <Tag class={`figure ${props.tone ?? ''}`} href={props.href}>
      <span>{props.label}</span>
      <strong>{props.value}</strong>
    </Tag>
  );
}
