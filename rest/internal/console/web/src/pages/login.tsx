import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import { call, messageOf, session, setSession } from '../lib/api';
import { t } from '../lib/language';
import { go, route } from '../lib/route';
import type { Session } from '../lib/types';
import logo from '../logo.svg';
import { Choice, Input, Notice } from '../parts/basics';

export function LoginPage({ children }: { children: ComponentChildren }) {
  const { methods } = session.value!;
  const [method, setMethod] = useState(methods[0]);
  const [user, setUser] = useState('');
  const [secret, setSecret] = useState('');
  const [error, setError] = useState('');

  async function logIn(event: Event) {
    event.preventDefault();
    const basic = btoa(String.fromCharCode(...new TextEncoder().encode(`${user}:${secret}`)));
    const headers = { Authorization: method === 'basic' ? `Basic ${basic}` : `Bearer ${secret.trim()}` };
    try {
      setSession(await call<Session>('POST', '/api/v1/session', undefined, { headers }));
      if (route.value.path === 'login') go('#/');
    } catch (error) {
      setError(messageOf(error));
    }
  }

  const options: [string, string][] = [
    ['basic', t('Password')],
    ['bearer', t('Token')],
  ];
  return (
    <main class="login">
      <form class="card" onSubmit={logIn}>
        <h1 class="brand">
          <img src={logo} alt="" width="30" height="30" />
          Penstock
        </h1>
        {methods.length > 1 && <Choice label={t('Log in')} value={method} options={options} onChange={setMethod} />}
        {method === 'basic' && (
          <Input label={t('User')} autocomplete="username" required value={user} onChange={setUser} />
        )}
        {method ? (
          <>
            <Input
              label={method === 'basic' ? t('Password') : t('Token')}
              type="password"
              autocomplete="current-password"
              required
              value={secret}
              onChange={setSecret}
            />
            <button class="primary">{t('Log in')}</button>
          </>
        ) : (
          <Notice tone="warn">
            {t('This server accepts only client certificates. Install yours in the browser.')}
          </Notice>
        )}
        {error && <Notice tone="bad">{error}</Notice>}
      </form>
      {children}
    </main>
  );
}
