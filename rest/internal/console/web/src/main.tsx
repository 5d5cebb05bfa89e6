import { type ComponentChildren, render } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import { call, forgetSession, mayOnCluster, session, setSession } from './lib/api';
import { moment } from './lib/format';
import { language, loadTexts, t, type Text } from './lib/language';
import { outages, usePoll } from './lib/poll';
import { link, route } from './lib/route';
import { theme } from './lib/theme';
import type { Session } from './lib/types';
import logo from './logo.svg';
import { AlertsPage } from './pages/alerts';
import { AuditPage } from './pages/audit';
import { BusesPage, BusPage } from './pages/buses';
import { ConnectorPage } from './pages/connector';
import { ConnectorsPage } from './pages/connectors';
import { GroupPage, GroupsPage } from './pages/groups';
import { LoginPage } from './pages/login';
import { MQTTPage, MQTTSessionPage } from './pages/mqtt';
import { NewConnectorPage } from './pages/newconnector';
import { OverviewPage } from './pages/overview';
import { PipelinePage } from './pages/pipeline';
import { PipelinesPage } from './pages/pipelines';
import { PluginPage, PluginsPage } from './pages/plugins';
import { RequestsPage } from './pages/requests';
import { SchemaPage, SchemasPage } from './pages/schemas';
import { SecurityPage } from './pages/security';
import { TopicPage } from './pages/topic';
import { TopicsPage } from './pages/topics';
import { EditPipelinePage, NewPipelinePage } from './pages/wizard';
import { WorkersPage } from './pages/workers';
import { Action, Loaded, OpenDialog, Title, toast } from './parts/basics';
import { listenToKeys, showShortcuts } from './parts/keys';
import './style.css';

/** Section is a first part of the address. Those with a text are in the menu. */
interface Section {
  text?: Text;
  isShown?(): boolean;
  page(name: string, tab: string): ComponentChildren;
}

const mayDescribe = () => mayOnCluster('describe');

function pipelinePage(name: string, tab: string) {
  if (!name) return <PipelinesPage />;
  return tab === 'edit' ? <EditPipelinePage name={name} /> : <PipelinePage name={name} />;
}

const sections: Record<string, Section> = {
  '': { text: 'Overview', page: () => <OverviewPage /> },
  pipelines: { text: 'Pipelines', page: pipelinePage },
  'new-pipeline': { page: () => <NewPipelinePage /> },
  connectors: {
    text: 'Connectors',
    page: (name, tab) => (name ? <ConnectorPage name={name} tab={tab} /> : <ConnectorsPage />),
  },
  new: { page: (plugin) => <NewConnectorPage plugin={plugin} /> },
  buses: { text: 'Event buses', page: (name, tab) => (name ? <BusPage name={name} tab={tab} /> : <BusesPage />) },
  topics: { text: 'Topics', page: (name, tab) => (name ? <TopicPage name={name} tab={tab} /> : <TopicsPage />) },
  groups: { text: 'Groups', page: (name) => (name ? <GroupPage name={name} /> : <GroupsPage />) },
  mqtt: {
    text: 'MQTT',
    isShown: () => session.value!.has_mqtt && mayDescribe(),
    page: (name) => (name ? <MQTTSessionPage clientID={name} /> : <MQTTPage />),
  },
  schemas: {
    text: 'Schemas',
    isShown: () => session.value!.has_schemas,
    page: (name) => (name ? <SchemaPage subject={name} /> : <SchemasPage />),
  },
  plugins: {
    text: 'Plugins',
    isShown: mayDescribe,
    page: (name) => (name ? <PluginPage name={name} /> : <PluginsPage />),
  },
  workers: { text: 'Workers', isShown: mayDescribe, page: () => <WorkersPage /> },
  alerts: { text: 'Alerts', page: () => <AlertsPage /> },
  requests: { text: 'Requests', isShown: () => session.value!.needs_login, page: () => <RequestsPage /> },
  security: { text: 'Security', isShown: mayDescribe, page: () => <SecurityPage /> },
  audit: { text: 'Audit', isShown: () => mayOnCluster('alter'), page: () => <AuditPage /> },
};

function App() {
  // A session can end while no page makes a request, and another tab can log in as another user.
  const polled = usePoll<Session>(!session.value || session.value.user ? '/api/v1/session' : undefined, 10000);
  useEffect(() => polled.data && setSession(polled.data), [polled.data]);

  if (!session.value) return <Loaded from={polled}>{() => null}</Loaded>;
  if (session.value.logged_in && route.value.path !== 'login') return <Console />;
  return (
    <LoginPage>
      <Preferences />
    </LoginPage>
  );
}

function Console() {
  const [section, name = '', tab = ''] = route.value.parts;
  const outage = Object.values(outages.value).sort((a, b) => a.since - b.since)[0];

  // The keyboard goes on in the new page, not in the menu.
  const main = useRef<HTMLElement>(null);
  useEffect(() => {
    main.current!.focus({ preventScroll: true });
    scrollTo(0, 0);
  }, [section, name]);

  return (
    <>
      <Menu current={section === 'new' ? 'connectors' : section === 'new-pipeline' ? 'pipelines' : section} />
      <main ref={main} key={`${section}/${name}`} tabIndex={-1} class={outage && 'stale'}>
        {Object.hasOwn(sections, section) ? (
          sections[section].page(name, tab)
        ) : (
          <Title text={t('There is no such page.')} />
        )}
      </main>
      <div class="toasts" role="status">
        {outage && (
          <div class="notice warn">
            {t('What you see is from {time}.', { time: moment(outage.since) })}{' '}
            {outage.reason ?? t('The server does not respond.')}
          </div>
        )}
        {toast.value && (
          <div class={`notice ${toast.value.tone}`}>
            <span>{toast.value.text}</span>
            <button onClick={() => (toast.value = undefined)}>{t('Close')}</button>
          </div>
        )}
      </div>
      <OpenDialog />
    </>
  );
}

function Menu({ current }: { current: string }) {
  const { user, needs_login } = session.value!;

  async function logOut() {
    await call('DELETE', '/api/v1/session');
    forgetSession();
  }

  return (
    <aside class="menu">
      <a class="brand" href="#/">
        <img src={logo} alt="" width="26" height="26" />
        Penstock
      </a>
      <nav aria-label={t('Pages')}>
        {Object.entries(sections).map(
          ([id, { text, isShown }]) =>
            text &&
            isShown?.() !== false && (
              <a href={link(id)} aria-current={id === current ? 'page' : undefined}>
                {t(text)}
              </a>
            ),
        )}
      </nav>
      <div class="user">
        {user && <span title={user}>{user}</span>}
        {user && <Action onClick={logOut}>{t('Log out')}</Action>}
        {!user && needs_login && <a href={link('login')}>{t('Log in')}</a>}
      </div>
      <Preferences>
        <button aria-label={t('Keyboard shortcuts')} title={t('Keyboard shortcuts')} onClick={showShortcuts}>
          ?
        </button>
      </Preferences>
    </aside>
  );
}

function Preferences({ children }: { children?: ComponentChildren }) {
  const otherLanguage = language.value === 'zh' ? 'en' : 'zh';
  const otherTheme = theme.value === 'dark' ? 'light' : 'dark';
  return (
    <div class="preferences">
      <button lang={otherLanguage} onClick={() => (language.value = localStorage.language = otherLanguage)}>
        {otherLanguage === 'zh' ? '中文' : 'English'}
      </button>
      <button onClick={() => (theme.value = localStorage.theme = otherTheme)}>
        {otherTheme === 'dark' ? t('Dark') : t('Light')}
      </button>
      {children}
    </div>
  );
}

listenToKeys();
loadTexts().then(() => render(<App />, document.body.appendChild(document.createElement('div'))));
