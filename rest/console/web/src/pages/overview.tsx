import { query, session } from '../lib/api';
import { count, duration } from '../lib/format';
import { t } from '../lib/language';
import { usePoll } from '../lib/poll';
import { link } from '../lib/route';
import type { Alerts, Counts, StateEvent, Summary, Verdict } from '../lib/types';
import { Card, Empty, Figure, Loaded, Notice, Title, Warnings } from '../parts/basics';
import { ConnectorName, Events, HealthBadge, textOf, toneOf } from '../parts/health';
import { Plots } from '../parts/plots';
import { Table } from '../parts/table';
import { NewConnectorLink, reasonOf } from './connectors';

interface Overview {
  verdicts: Counts;
  rate_in: number;
  rate_out: number;
  lag: number;
  troubled: Summary[];
  behind: Summary[];
  events: StateEvent[];
  warnings?: string[];
}

export function OverviewPage() {
  const overview = usePoll<Overview>('/api/v1/overview', 2000);
  const node = usePoll<{ warnings?: string[] }>('/health', 10000);
  const alerts = usePoll<Alerts>('/api/v1/alerts', 10000);

  return (
    <>
      <Title text={t('Overview')}>
        <NewConnectorLink />
      </Title>
      {node.error && <Notice tone="bad">{node.error.message}</Notice>}
      <Warnings of={[...(node.data?.warnings ?? []), ...(overview.data?.warnings ?? [])]} />
      <Loaded from={overview}>
        {(data) =>
          Object.keys(data.verdicts).length ? <Pipelines overview={data} alerts={alerts.data} /> : <Welcome />
        }
      </Loaded>
    </>
  );
}

function Welcome() {
  return (
    <Card>
      <Empty>
        <h2>{t('There are no connectors yet.')}</h2>
        <p>
          {t(
            'A source reads from a system, such as a database, into topics. A sink writes topics into another system.',
          )}
        </p>
        {session.value!.may_create && (
          <a class="button primary" href={link('new')}>
            {t('Create the first connector')}
          </a>
        )}
      </Empty>
    </Card>
  );
}

function Pipelines({ overview, alerts }: { overview: Overview; alerts?: Alerts }) {
  const connectors = overview.verdicts;
  const total = Object.values(connectors).reduce((sum, n) => sum + n);
  const firing = alerts?.firing.filter((alert) => !alert.silenced_until).length;
  const figureOf = (health: Verdict) => (
    <Figure
      label={textOf(health)}
      value={count(connectors[health] ?? 0)}
      tone={connectors[health] ? toneOf(health) : undefined}
      href={link('connectors') + query({ health })}
    />
  );

  return (
    <>
      <div class="figures">
        <Figure label={t('Connectors')} value={count(total)} href={link('connectors')} />
        {(['HEALTHY', 'WARNING', 'STALLED', 'DEGRADED', 'UNHEALTHY'] as const).map(figureOf)}
        <Figure label={t('Alerts')} value={count(firing)} tone={firing ? 'bad' : undefined} href={link('alerts')} />
      </div>

      <Plots
        charts={[
          { metric: 'in', title: t('Read by sources, records/s'), now: overview.rate_in },
          { metric: 'out', title: t('Sent to sinks, records/s'), now: overview.rate_out },
          { metric: 'lag', title: t('Lag, records'), now: overview.lag },
        ]}
      />

      <Card title={t('Needs attention')}>
        <Table
          rows={overview.troubled}
          keyOf={(c) => c.name}
          empty={t('No connector has a problem.')}
          columns={[
            { title: t('Connector'), width: '22%', cell: (c) => <ConnectorName name={c.name} /> },
            { title: t('Health'), width: '9rem', cell: (c) => <HealthBadge of={c.verdict} /> },
            { title: t('Reason'), cell: reasonOf },
          ]}
        />
      </Card>

      <Card title={t('Recent events')}>
        <Events events={overview.events} />
      </Card>

      <Card title={t('Furthest behind')}>
        <Table
          rows={overview.behind}
          keyOf={(c) => c.name}
          empty={t('No sink is behind.')}
          columns={[
            { title: t('Connector'), cell: (c) => <ConnectorName name={c.name} /> },
            { title: t('Records/s'), width: '9rem', kind: 'number', cell: (c) => count(c.rate) },
            { title: t('Lag'), width: '9rem', kind: 'number', cell: (c) => count(c.lag) },
            { title: t('Latency'), width: '9rem', kind: 'number', cell: (c) => duration(c.delay) },
          ]}
        />
      </Card>
    </>
  );
}
