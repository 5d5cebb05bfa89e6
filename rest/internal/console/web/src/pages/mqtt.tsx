// The sessions of MQTT clients on the bundled broker.
import { call, mayOnCluster, query } from '../lib/api';
import { count } from '../lib/format';
import { t, type Text } from '../lib/language';
import { usePoll } from '../lib/poll';
import { go, link, route, setParameters } from '../lib/route';
import { Action, Badge, Card, Dialog, Figure, Filter, Loaded, open, Time, Title } from '../parts/basics';
import { Name, Table } from '../parts/table';

interface Session {
  client_id: string;
  user: string;
  persistent: boolean;
  expires?: string;
  connected: boolean;
  connected_at?: string;
  address?: string;
  version?: string;
  inflight?: number;
  waiting?: number;
  subscriptions?: { filter: string; qos: number; waiting?: number }[];
}

/** The server counts no further. */
const maxCounted = 10_000;

const lag = (waiting = 0) => (waiting >= maxCounted ? '≥ ' : '') + count(waiting);

function Sessions({ rows }: { rows: Session[] }) {
  const name = (s: Session) => <Name text={s.client_id} href={link('mqtt', s.client_id) + query({ user: s.user })} />;
  const state = (s: Session) => (
    <Badge tone={s.connected ? 'good' : 'quiet'}>{t(s.connected ? 'Connected' : 'Offline')}</Badge>
  );
  return (
    <Table
      rows={rows}
      keyOf={(s) => `${s.client_id}\0${s.user}`}
      empty={t('No session was found.')}
      columns={[
        { title: t('Client'), cell: name },
        { title: t('User'), width: '12%', cell: (s) => s.user },
        { title: t('State'), width: '8.5rem', cell: state },
        { title: t('Version'), width: '5.5rem', cell: (s) => s.version },
        { title: t('Address'), width: '15%', cell: (s) => s.address },
        { title: t('Connected at'), width: '12.5rem', cell: (s) => s.connected_at && <Time at={s.connected_at} /> },
        { title: t('Expires'), width: '12.5rem', cell: (s) => s.expires && <Time at={s.expires} /> },
      ]}
    />
  );
}

export function MQTTPage() {
  const { q = '', before = '' } = route.value.parameters;
  const page = usePoll<{ items: Session[]; next?: string }>(
    '/api/v1/mqtt/sessions' + query({ prefix: q, cursor: before }),
    5000,
  );
  return (
    <>
      <Title text={t('MQTT')} />
      <div class="toolbar">
        <Filter label={t('Client id begins with')} />
      </div>
      <Loaded from={page}>
        {({ items, next }) => (
          <Card>
            <Sessions rows={items} />
            {(before || next) && (
              <footer class="pager">
                <button disabled={!before} onClick={() => setParameters({ before: '' })}>
                  {t('First')}
                </button>
                <button disabled={!next} onClick={() => setParameters({ before: next! })}>
                  {t('Next')}
                </button>
              </footer>
            )}
          </Card>
        )}
      </Loaded>
    </>
  );
}

export function MQTTSessionPage({ clientID }: { clientID: string }) {
  const key = query({ client_id: clientID, user: route.value.parameters.user });
  const session = usePoll<Session>('/api/v1/mqtt/session' + key, 2000);

  async function end(method: string, path: string, staysListed?: boolean) {
    await call(method, path + key);
    if (!staysListed) go(link('mqtt'));
  }
  const disconnect = () => end('POST', '/api/v1/mqtt/session/disconnect', session.data?.persistent);
  const remove = () => end('DELETE', '/api/v1/mqtt/session');

  const button = (text: Text, effect: Text, onSubmit: () => Promise<void>) => (
    <Action
      allowed={mayOnCluster('alter')}
      onClick={() =>
        open(
          <Dialog title={clientID} action={t(text)} danger onSubmit={onSubmit}>
            <p>{t(effect)}</p>
          </Dialog>,
        )
      }
    >
      {t(text)}
    </Action>
  );

  return (
    <>
      <Title text={clientID} parent={[t('MQTT'), link('mqtt')]}>
        {session.data?.connected &&
          button('Disconnect', 'The will is published. The client may connect again.', disconnect)}
        {session.data && button('Delete', 'The subscriptions and the messages that wait are dropped.', remove)}
      </Title>
      <Loaded from={session}>
        {(s) => (
          <>
            <div class="figures">
              <Figure label={t('Lag')} value={lag(s.waiting)} />
              <Figure label={t('In flight')} value={count(s.inflight ?? 0)} />
            </div>
            <Card>
              <Sessions rows={[s]} />
            </Card>
            <Card title={t('Subscriptions')}>
              <Table
                rows={s.subscriptions ?? []}
                empty={t('The session has no subscriptions.')}
                columns={[
                  { title: t('Topic filter'), kind: 'wrap', cell: (sub) => sub.filter },
                  { title: 'QoS', width: '5rem', kind: 'number', cell: (sub) => sub.qos },
                  {
                    title: t('Lag of the group'),
                    width: '11rem',
                    kind: 'number',
                    cell: (sub) => sub.filter.startsWith('$share/') && lag(sub.waiting),
                  },
                ]}
              />
            </Card>
          </>
        )}
      </Loaded>
    </>
  );
}
