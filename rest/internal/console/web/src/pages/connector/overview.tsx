import type { ComponentChildren } from 'preact';
import { call, path, query, session } from '../../lib/api';
import { count, duration, percent } from '../../lib/format';
import { t } from '../../lib/language';
import { link } from '../../lib/route';
import type { Details, Snapshot, Summary, Task } from '../../lib/types';
import { Action, Card } from '../../parts/basics';
import { ConnectorName, HealthBadge } from '../../parts/health';
import { type Chart, Plots } from '../../parts/plots';
import { Name, Table } from '../../parts/table';
import { LoadAgainButton } from './loadagain';

export function OverviewTab({ connector }: { connector: Details }) {
  const snapshot = connector.task_traffic.find((task) => task.snapshot)?.snapshot;
  const delay: Chart = { metric: 'delay', title: t('Latency'), now: connector.delay };
  const charts: Chart[] =
    connector.type === 'sink'
      ? [
          { metric: 'out', title: t('Records/s'), now: connector.rate },
          { metric: 'lag', title: t('Lag, records'), now: connector.lag },
          delay,
        ]
      : [
          { metric: 'in', title: t('Records/s'), now: connector.rate },
          delay,
          { metric: 'skipped', title: t('Skipped records/s') },
        ];

  return (
    <>
      <Flow connector={connector} />
      <Plots connector={connector.name} charts={charts} />
      {snapshot && <SnapshotProgress snapshot={snapshot} />}
      <Tasks connector={connector} />
    </>
  );
}

const maxTopics = 6;

function Flow({ connector }: { connector: Details }) {
  const { name, topics, total_topics, neighbors } = connector;
  const isSink = connector.type === 'sink';
  const [sources, sinks] = isSink ? [neighbors, [connector]] : [[connector], neighbors];
  const item = (c: Summary) => (
    <li key={c.name} class={c.name === name ? 'self' : ''}>
      {c.name === name ? <span class="name">{name}</span> : <ConnectorName name={c.name} />}
      <small>{c.plugin}</small>
      <HealthBadge of={c.verdict} />
    </li>
  );

  return (
    <Card title={t('Flow')} actions={<LoadAgainButton connector={connector} />}>
      <div class="flow">
        <Stage title={t('Sources')}>
          {sources.map(item)}
          {!sources.length && <li class="none">{t('No connector writes these topics.')}</li>}
        </Stage>
        <Stage title={t('Topics')}>
          {topics.slice(0, maxTopics).map((topic) => (
            <li key={topic}>
              <Name text={topic} href={link('topics', topic)} />
            </li>
          ))}
          {total_topics > maxTopics && (
            <li class="none">{t('and {count} more', { count: count(total_topics - maxTopics) })}</li>
          )}
          {!topics.length && <li class="none">{t('No record has passed yet.')}</li>}
        </Stage>
        <Stage title={t('Sinks')}>
          {sinks.map(item)}
          {!isSink && session.value!.may_create && (
            <li class="none">
              <a href={link('new') + query({ for: name })}>{t('Add a sink for these topics')}</a>
            </li>
          )}
        </Stage>
      </div>
    </Card>
  );
}

const Stage = ({ title, children }: { title: string; children: ComponentChildren }) => (
  <div>
    <h3>{title}</h3>
    <ul>{children}</ul>
  </div>
);

function SnapshotProgress({ snapshot }: { snapshot: Snapshot }) {
  const bar = (label: string, share: number) => (
    <li key={label}>
      <span title={label}>{label}</span>
      <progress value={share} aria-label={label} />
      <span>{percent(share)}</span>
    </li>
  );
  const summary = t('{rows} of about {total} rows. Tables left: {tables}. Time left: {time}.', {
    rows: count(snapshot.rows),
    total: count(snapshot.total_rows),
    tables: count(snapshot.tables_left),
    time: duration(snapshot.rows ? Math.ceil(snapshot.seconds_left) : undefined),
  });

  return (
    <Card title={t('Snapshot')} actions={summary}>
      <ul class="bars">
        {bar(t('All tables'), Math.min(snapshot.rows / Math.max(snapshot.total_rows, 1), 0.99))}
        {snapshot.tables.map((table) => bar(table.name, table.progress))}
      </ul>
    </Card>
  );
}

function Tasks({ connector }: { connector: Details }) {
  const trafficOf = ({ id }: Task) => connector.task_traffic.find(({ task }) => task === id);
  const restart = ({ id }: Task) => (
    <Action
      allowed={connector.rights.includes('alter')}
      done={t('Done.')}
      onClick={() => call('POST', path`/connectors/${connector.name}/tasks/${id}/restart`)}
    >
      {t('Restart')}
    </Action>
  );

  return (
    <Card title={t('Tasks')}>
      <Table
        rows={connector.status.tasks}
        keyOf={(task) => String(task.id)}
        empty={t('It has no tasks.')}
        columns={[
          { title: t('Task'), width: '4rem', cell: (task) => task.id },
          {
            title: t('State'),
            width: '8rem',
            cell: (task) => <HealthBadge of={task.waiting_for ? 'STALLED' : task.state} />,
          },
          { title: t('Worker'), width: '10rem', cell: (task) => task.worker_id },
          {
            title: t('Activity'),
            kind: 'wrap',
            cell: (task) => task.trace?.split('\n')[0] ?? task.waiting_for ?? task.activity,
          },
          { title: t('Records'), width: '8rem', kind: 'number', cell: (task) => count(trafficOf(task)?.records) },
          { title: t('Skipped'), width: '6rem', kind: 'number', cell: (task) => count(trafficOf(task)?.skipped) },
          { title: t('Action'), width: '7rem', kind: 'number', cell: restart },
        ]}
      />
    </Card>
  );
}
