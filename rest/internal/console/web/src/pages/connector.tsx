// The page of a connector, with its head and its actions. The tabs are in the folder connector.
import { path, query, session } from '../lib/api';
import { t } from '../lib/language';
import { usePoll } from '../lib/poll';
import { go, link } from '../lib/route';
import type { Details } from '../lib/types';
import { Action, Card, Dialog, Loaded, open, Tabs, tell, Title } from '../parts/basics';
import { Events, HealthBadge } from '../parts/health';
import { ConfigTab } from './connector/config';
import { DeadLettersTab } from './connector/deadletters';
import { LogsTab } from './connector/logs';
import { OverviewTab } from './connector/overview';
import { PositionTab } from './connector/position';
import { Problems } from './connector/problems';
import { actions } from './connectors';

/** A fault takes about 1.4 seconds to reach the status, and must be on the page within 3. */
const intervalMs = 1250;

export function ConnectorPage({ name, tab }: { name: string; tab: string }) {
  const details = usePoll<Details>(path`/api/v1/connectors/${name}`, intervalMs);
  const tabOf = (id: string, text: string): [string, string, string] => [id, text, link('connectors', name, id)];

  return (
    <>
      <Title
        text={name}
        parent={[t('Connectors'), link('connectors')]}
        badge={details.data && <HealthBadge of={details.data.verdict} />}
      >
        {details.data && <Actions connector={details.data} />}
      </Title>
      <Loaded from={details}>
        {(connector) => (
          <>
            <Tabs
              label={t('Connector')}
              current={tab}
              tabs={[
                tabOf('', t('Overview')),
                tabOf('config', t('Configuration')),
                tabOf('position', t('Offsets')),
                tabOf('logs', t('Logs')),
                tabOf('dead-letters', t('Dead letters')),
                tabOf('history', t('History')),
              ]}
            />
            <Problems connector={connector} showsWarnings={!tab} />
            {tab === '' && <OverviewTab connector={connector} />}
            {tab === 'config' && <ConfigTab connector={connector} />}
            {tab === 'position' && <PositionTab connector={connector} />}
            {tab === 'logs' && <LogsTab connector={connector} />}
            {tab === 'dead-letters' && <DeadLettersTab connector={connector} />}
            {tab === 'history' && (
              <Card>
                <Events events={connector.events} ofOne />
              </Card>
            )}
          </>
        )}
      </Loaded>
    </>
  );
}

function Actions({ connector }: { connector: Details }) {
  const { name, state, rights } = connector;
  const button = (action: keyof typeof actions) => (
    <Action allowed={rights.includes('alter')} done={t('Done.')} onClick={() => actions[action](name)}>
      {t(action)}
    </Action>
  );

  async function remove() {
    await actions.Delete(name);
    tell(t('{name} was deleted.', { name }));
    go(link('connectors'));
    return false; // the dialog goes with the page
  }

  const askToDelete = () =>
    open(
      <Dialog title={t('Delete {name}', { name })} action={t('Delete')} danger mustType={name} onSubmit={remove}>
        <p>{t('The configuration is deleted, and so is the replication slot of a source. Offsets and topics stay.')}</p>
      </Dialog>,
    );

  return (
    <>
      {button(state === 'PAUSED' || state === 'STOPPED' ? 'Resume' : 'Pause')}
      {state !== 'STOPPED' && button('Restart')}
      {state !== 'STOPPED' && button('Stop')}
      {session.value!.may_create && (
        <a class="button" href={link('new', connector.plugin) + query({ copy: name })}>
          {t('Copy')}
        </a>
      )}
      <Action kind="danger" allowed={rights.includes('delete')} onClick={askToDelete}>
        {t('Delete')}
      </Action>
    </>
  );
}
