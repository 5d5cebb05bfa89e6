import type { ComponentChildren } from 'preact';
import { query, session } from '../lib/api';
import { count, duration } from '../lib/format';
import { t } from '../lib/language';
import { countsOf, type Pipeline, sidesOf } from '../lib/pipeline';
import { usePoll } from '../lib/poll';
import { go, link } from '../lib/route';
import type { Alerts, Counts, StateEvent, Summary, Verdict } from '../lib/types';
import { Action, Card, Empty, Figure, Loaded, Notice, Title, Warnings } from '../parts/basics';
import { ConnectorName, Events, HealthBadge, textOf, toneOf } from '../parts/health';
import { lagOf } from '../parts/pipeline';
import { Plots } from '../parts/plots';
import { Table } from '../parts/table';
import { TableEvents } from '../parts/tableevents';
import { reasonOf } from './connectors';
import { NewPipelineLink, PipelineList } from './pipelines';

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
  const pipelines = usePoll<Pipeline[]>('/pipelines', 2000);
  const node = usePoll<{ warnings?: string[] }>('/health', 10000);
  const alerts = usePoll<Alerts>('/api/v1/alerts', 4000);

  // The list of pipelines has their problems, and is newer than the node's health.
  const ofNode = node.data?.warnings?.filter((warning) => !pipelines.data || !warning.startsWith('pipeline ')) ?? [];
  const firing = alerts.data?.firing.filter((alert) => !alert.silenced_until).length;
  const alertsFigure = (
    <Figure label={t('Alerts')} value={count(firing)} tone={firing ? 'bad' : undefined} href={link('alerts')} />
  );

  function describe(overview: Overview) {
    const all = pipelines.data ?? [];
    const connectors = Object.values(overview.verdicts).reduce((sum, n) => sum + n, 0);
    if (!all.length) return connectors ? <Connectors overview={overview}>{alertsFigure}</Connectors> : <Welcome />;

    const hasOtherConnectors = connectors > all.flatMap(sidesOf).length;
    return (
      <>
        <Pipelines pipelines={all}>{alertsFigure}</Pipelines>
        <Card title={t('Recent events')}>
          <TableEvents />
        </Card>
        {hasOtherConnectors && (
          <>
            <h2 class="part">{t('Connectors, including those of pipelines')}</h2>
            <Connectors overview={overview} />
          </>
        )}
      </>
    );
  }

  return (
    <>
      <Title text={t('Overview')}>
        <Action allowed={session.value!.may_create} onClick={() => go(link('new'))}>
          {t('New connector')}
        </Action>
        <NewPipelineLink />
      </Title>
      {node.error && <Notice tone="bad">{node.error.message}</Notice>}
      {pipelines.error && !overview.error && <Notice tone="bad">{pipelines.error.message}</Notice>}
      <Warnings of={[...ofNode, ...(overview.data?.warnings ?? [])]} />
      <Loaded from={pipelines.data || pipelines.error ? overview : {}}>{describe}</Loaded>
    </>
  );
}

function Welcome() {
  return (
    <Card>
      <Empty>
        <h2>{t('There are no pipelines or connectors yet.')}</h2>
        <p>
          {t(
            'A pipeline keeps the tables of its targets equal to those of a database. A connector moves records between one system and topics.',
          )}
        </p>
        {session.value!.may_create && (
          <div class="buttons">
            <a class="button primary" href={link('new-pipeline')}>
              {t('Create the first pipeline')}
            </a>
            <a class="button" href={link('new')}>
              {t('Create the first connector')}
            </a>
          </div>
        )}
      </Empty>
    </Card>
  );
}

/** Pipelines shows the health of all pipelines. Its children are further figures. */
function Pipelines({ pipelines, children }: { pipelines: Pipeline[]; children?: ComponentChildren }) {
  const troubled = pipelines.filter(({ problems }) => problems).length;
  const loading = pipelines.map(countsOf).reduce((sum, counts) => sum + counts.loading + (counts.resyncing ?? 0), 0);
  const lag_ms = Math.max(...pipelines.map((pipeline) => pipeline.lag_ms));

  return (
    <>
      <div class="figures">
        <Figure label={t('Pipelines')} value={count(pipelines.length)} href={link('pipelines')} />
        <Figure label={t('With problems')} value={count(troubled)} tone={troubled ? 'bad' : undefined} />
        <Figure label={t('Tables to load')} value={count(loading)} />
        <Figure label={t('Highest lag')} value={lagOf({ lag_ms })} />
        {children}
      </div>
      <Card title={t('Pipelines')}>
        <PipelineList pipelines={pipelines} />
      </Card>
    </>
  );
}

/** Connectors shows the health and the traffic of all connectors. Its children are further figures. */
function Connectors({ overview, children }: { overview: Overview; children?: ComponentChildren }) {
  const connectors = overview.verdicts;
  const total = Object.values(connectors).reduce((sum, n) => sum + n);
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
        {children}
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

      <Card title={t('Recent events of connectors')}>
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
