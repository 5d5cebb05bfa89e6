import { call, path } from '../lib/api';
import { duration, moment } from '../lib/format';
import { t } from '../lib/language';
import { usePoll } from '../lib/poll';
import { link } from '../lib/route';
import type { Alerts } from '../lib/types';
import { Action, Badge, Card, Loaded, Time, Title, Warnings } from '../parts/basics';
import { ConnectorName } from '../parts/health';
import { Name, Table } from '../parts/table';

type Alert = Alerts['firing'][number];

const severityOf = ({ severity }: { severity: string }) =>
  severity === 'critical' ? <Badge tone="bad">{t('Critical')}</Badge> : <Badge tone="warn">{t('Warning')}</Badge>;

function subjectOf({ pipeline, connector }: Alert) {
  if (pipeline) return <Name text={pipeline} href={link('pipelines', pipeline)} />;
  return connector && <ConnectorName name={connector} />;
}

function Silence({ alert }: { alert: Alert }) {
  const silencePath = path`/api/v1/alerts/${alert.id}/silence`;
  const inADay = () => new Date(Date.now() + 24 * 3600 * 1000).toISOString();
  const toggle = () =>
    alert.silenced_until ? call('DELETE', silencePath) : call('PUT', silencePath, { until: inADay() });
  return (
    <Action done={t('Done.')} onClick={toggle}>
      {alert.silenced_until ? t('End the silence') : t('Silence for a day')}
    </Action>
  );
}

export function AlertsPage() {
  const alerts = usePoll<Alerts>('/api/v1/alerts', 5000);
  const describe = (alert: Alert) => (
    <>
      {alert.message}
      <small>{alerts.data?.rules.find(({ name }) => name === alert.rule)?.advice}</small>
      {alert.silenced_until && <small>{t('Silenced until {time}.', { time: moment(alert.silenced_until) })}</small>}
    </>
  );

  return (
    <>
      <Title text={t('Alerts')} />
      <Warnings of={alerts.data?.warnings} />
      <Loaded from={alerts}>
        {({ firing, rules }) => (
          <>
            <Card title={t('Firing')}>
              <Table
                rows={firing}
                keyOf={(alert) => alert.id}
                empty={t('No alert is firing.')}
                columns={[
                  { title: t('Severity'), width: '7.5rem', cell: severityOf },
                  {
                    title: t('Concerns'),
                    width: '16%',
                    cell: subjectOf,
                  },
                  { title: t('Description'), kind: 'wrap', cell: describe },
                  { title: t('Since'), width: '12rem', cell: (alert) => <Time at={alert.since} /> },
                  { title: t('Action'), width: '10.5rem', kind: 'number', cell: (alert) => <Silence alert={alert} /> },
                ]}
              />
            </Card>
            <Card title={t('Rules')}>
              <Table
                rows={rules}
                columns={[
                  { title: t('Severity'), width: '7.5rem', cell: severityOf },
                  { title: t('Name'), width: '24%', cell: (rule) => rule.name },
                  { title: t('Description'), kind: 'wrap', cell: (rule) => rule.summary },
                  {
                    title: t('Checked by'),
                    width: '8rem',
                    cell: (rule) => (rule.needs_prometheus ? 'Prometheus' : 'Penstock'),
                  },
                  { title: t('After'), width: '5.5rem', kind: 'number', cell: (rule) => duration(rule.for_seconds) },
                ]}
              />
            </Card>
          </>
        )}
      </Loaded>
    </>
  );
}
