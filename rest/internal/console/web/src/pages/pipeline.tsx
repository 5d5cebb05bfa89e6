import { call, path, query } from '../lib/api';
import { bytes, count, duration, percent } from '../lib/format';
import { t } from '../lib/language';
import { type Pipeline, type PipelineFile, type PipelineTables, type Side } from '../lib/pipeline';
import { usePoll } from '../lib/poll';
import { link, parameter } from '../lib/route';
import { Action, Badge, Card, Loaded, pageSize, Title } from '../parts/basics';
import { HealthBadge } from '../parts/health';
import { healthOf, lagOf, StateBadge } from '../parts/pipeline';
import { Plots } from '../parts/plots';
import { Name } from '../parts/table';
import { askToDelete, askToRepair, askToResync, preview, verify } from './pipeline/actions';
import { LoadProgress } from './pipeline/loads';
import { isInNotices, Problems } from './pipeline/problems';
import { Tables } from './pipeline/tables';
import { VerificationCard } from './pipeline/verification';

export function PipelinePage({ name }: { name: string }) {
  const selection = { q: parameter('q'), show: parameter('show'), offset: parameter('offset'), limit: pageSize };
  const polled = usePoll<PipelineTables>(path`/pipelines/${name}/tables` + query(selection), 2000);
  const file = usePoll<PipelineFile>(path`/pipelines/${name}`);
  const pipeline = polled.data?.pipeline;

  return (
    <>
      <Title
        text={name}
        parent={[t('Pipelines'), link('pipelines')]}
        badge={pipeline && <StateBadge of={healthOf(pipeline)} />}
      >
        {pipeline && (
          <>
            <Action onClick={() => verify(name)}>{t('Verify')}</Action>
            <Action onClick={() => askToRepair(name)}>{t('Repair')}</Action>
            <a class="button" href={link('pipelines', name, 'edit')}>
              {t('Edit')}
            </a>
            {file.data?.documents && <Action onClick={() => preview(name)}>{t('Preview')}</Action>}
            <Action
              done={t('Done.')}
              onClick={() => call('POST', path`/pipelines/${name}/${pipeline.paused ? 'resume' : 'pause'}`)}
            >
              {pipeline.paused ? t('Resume') : t('Pause')}
            </Action>
            <Action onClick={() => askToResync(name)}>{t('Resync all')}</Action>
            <Action kind="danger" onClick={() => askToDelete(name)}>
              {t('Delete')}
            </Action>
          </>
        )}
      </Title>
      <Loaded from={polled}>{(list) => <Details list={list} />}</Loaded>
    </>
  );
}

function Details({ list }: { list: PipelineTables }) {
  const { pipeline, loads } = list;
  const loadCounts = { tables: count(loads.tables), waiting: count(loads.waiting) };
  const targets = pipeline.targets.length > 1 ? pipeline.targets : undefined;

  return (
    <>
      <Problems pipeline={pipeline} />
      {parameter('verification') && <VerificationCard key={parameter('verification')} pipeline={pipeline.name} />}

      <div class="route">
        <SideCard side={pipeline.source} label={t('Source')} pipeline={pipeline} />
        <div>
          {pipeline.targets.map((target) => (
            <SideCard key={target.name} side={target} label={target.name} pipeline={pipeline} />
          ))}
        </div>
      </div>

      {loads.tables > 0 && (
        <Card title={t('Loads')} actions={<small>{t('Tables left: {tables}, waiting: {waiting}', loadCounts)}</small>}>
          <LoadProgress of={loads} label={t('All tables')} />
        </Card>
      )}
      <Plots
        pipeline={pipeline.name}
        charts={[
          { metric: 'delay', title: t('Time lag'), now: pipeline.lag_ms / 1000, targets },
          { metric: 'written', title: t('Written to targets, rows/s') },
          { metric: 'loaded', title: t('Read by loads, rows/s') },
        ]}
      />
      <Tables list={list} />
    </>
  );
}

/** describeBacklog says how much of the budget for waiting changes is used, and how long the rest will last. */
function describeBacklog({ used_ratio, left_ms }: NonNullable<Pipeline['backlog']>) {
  const used = t('Budget for waiting changes: {share} used', { share: percent(used_ratio) });
  return left_ms ? `${used} · ${t('At the present rate it lasts {time}.', { time: duration(left_ms / 1000) })}` : used;
}

/** SideBadge shows the state of a connector. A target that runs looks well only if all its tables do. */
function SideBadge({ of: side }: { of: Side }) {
  const { failed_tables, troubled_tables } = side;
  if (side.unreachable) return <Badge tone="bad">{t('Unreachable')}</Badge>;
  if (side.stalled) return <HealthBadge of="STALLED" />;
  if (side.state !== 'RUNNING' || !troubled_tables) return <HealthBadge of={side.state} />;

  return failed_tables ? (
    <Badge tone="bad">{t('Failed tables: {count}', { count: count(failed_tables) })}</Badge>
  ) : (
    <Badge tone="warn">{t('Tables with problems: {count}', { count: count(troubled_tables) })}</Badge>
  );
}

function SideCard({ side, label, pipeline }: { side: Side; label: string; pipeline: Pipeline }) {
  const backlog = side === pipeline.source ? pipeline.backlog : undefined;
  const { unread_bytes, retained_bytes, traffic } = side;
  const facts = [
    unread_bytes && t('Not read yet: {size}', { size: bytes(unread_bytes) }),
    retained_bytes && t('WAL kept for the slot: {size}', { size: bytes(retained_bytes) }),
    traffic?.writes_per_minute && t('Paid writes a minute: {count}', { count: count(traffic.writes_per_minute) }),
    traffic && t('Writes: {count}, {size}', { count: count(traffic.writes), size: bytes(traffic.bytes_written) }),
    traffic && t('Reads: {count}, {size}', { count: count(traffic.reads), size: bytes(traffic.bytes_read) }),
  ].filter(Boolean);

  return (
    <section class="card side">
      <header>
        <Name text={label} href={link('connectors', side.connector)} />
        <SideBadge of={side} />
        <span class="actions number">
          <small>{t('Time lag')}</small>
          {lagOf(side)}
        </span>
      </header>
      <small title={side.url}>{side.url}</small>
      {facts.length > 0 && <small>{facts.join(' · ')}</small>}
      {backlog && (backlog.left_ms || backlog.used_ratio >= 0.01) && (
        <p class={`cause ${backlog.used_ratio > 0.5 ? 'warn' : 'quiet'}`}>{describeBacklog(backlog)}</p>
      )}
      {side.problem && !isInNotices(pipeline, side.problem) && <p class="cause sentence warn">{side.problem}</p>}
    </section>
  );
}
