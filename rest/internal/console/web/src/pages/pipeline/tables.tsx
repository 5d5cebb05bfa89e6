import { count, duration, moment, percent } from '../../lib/format';
import { t } from '../../lib/language';
import { isLoading, type PipelineTables, type TableInTarget } from '../../lib/pipeline';
import { parameter, setParameters } from '../../lib/route';
import { Action, Card, Choice, Filter, Pager } from '../../parts/basics';
import { type Health, lagOf, StateBadge, VerdictBadge } from '../../parts/pipeline';
import { Table } from '../../parts/table';
import { askToApproveColumns, askToRepair, askToResume, askToResync, askToSkip, verify } from './actions';
import { LoadProgress } from './loads';
import { isInNotices } from './problems';

/** Tables shows one page of the tables of a pipeline. The server filters and sorts them. */
export function Tables({ list }: { list: PipelineTables }) {
  const { pipeline } = list;
  const all = Object.values(pipeline.counts).reduce((sum, n) => sum + n, 0);
  const filters: [string, string][] = [
    ['', `${t('All')} ${count(all)}`],
    ['problems', `${t('Problems')} ${count(list.troubled)}`],
    ['loads', `${t('Loads')} ${count(list.loads.tables)}`],
  ];

  const healthOf = ({ state, starting, behind }: TableInTarget): Health =>
    starting ? 'starting' : behind ? 'behind' : pipeline.paused && state === 'streaming' ? 'held' : state;
  // The failure of a whole target is a problem of the pipeline, and is not repeated for each table. Neither is a notice.
  const isTold = ({ cause }: TableInTarget) =>
    pipeline.targets.some(({ problem }) => problem === cause) || isInNotices(pipeline, cause);
  const describeName = (table: TableInTarget) => (
    <>
      <bdi>{table.name}</bdi> {pipeline.targets.length > 1 && <small class="inline">→ {table.target}</small>}
      {describeStorage(table)}
    </>
  );

  return (
    <Card
      title={t('Tables')}
      actions={
        <>
          <Choice
            label={t('Show')}
            value={parameter('show')}
            options={filters}
            onChange={(show) => setParameters({ show, offset: '' })}
          />
          <Filter label={t('Filter tables')} />
        </>
      }
    >
      <Table
        rows={list.items}
        keyOf={(table) => `${table.topic} ${table.target}`}
        empty={all ? t('Nothing matches.') : t('No table is reported.')}
        columns={[
          { title: t('Table'), kind: 'wrap', cell: describeName },
          { title: t('State'), width: '8.5rem', cell: (table) => <StateBadge of={healthOf(table)} /> },
          { title: t('Rows loaded'), width: '7.5rem', kind: 'number', cell: (table) => count(table.rows) },
          { title: t('Time lag'), width: '5.5rem', kind: 'number', cell: lagOf },
          { title: t('Last verified'), width: '17%', cell: describeVerified },
          { title: t('Action'), width: '10.25rem', kind: 'number', cell: (table) => actionsOn(pipeline.name, table) },
        ]}
        detail={(table) => detailOf(isTold(table) ? { ...table, cause: undefined } : table)}
      />
      <Pager total={list.total} />
    </Card>
  );
}

/** describeStorage says how often a lake commits a table, and what its files are like. */
function describeStorage({ commit_interval_ms, files }: TableInTarget) {
  const facts = [
    commit_interval_ms && t('Commit interval: {time}', { time: duration(commit_interval_ms / 1000) }),
    files && t('Files: {count}', { count: count(files.data_files + files.delete_files) }),
    files && t('Deleted rows: {share}', { share: percent(files.deleted_ratio) }),
    files?.maintained_at_ms && t('Last maintained: {time}', { time: moment(files.maintained_at_ms) }),
  ].filter(Boolean);
  return facts.length > 0 && <small>{facts.join(' · ')}</small>;
}

function describeVerified({ verified }: TableInTarget) {
  if (!verified) return <small>{t('Never')}</small>;
  return (
    <>
      <VerdictBadge of={verified.verdict} isWrong={verified.wrong} />
      <small>{moment(verified.at_ms)}</small>
    </>
  );
}

/** remedyFor returns the one action that can help a paused or failed table. Most only need their cause removed. */
function remedyFor(name: string, table: TableInTarget) {
  switch (table.remedy) {
    case 'resume':
      return (
        <Action onClick={() => askToResume(name, table)}>{table.needs_approval ? t('Approve') : t('Resume')}</Action>
      );
    case 'resync':
      return <Action onClick={() => askToResync(name, table)}>{t('Resync')}</Action>;
    case 'skip_waiting':
      return <Action onClick={() => askToSkip(name, table)}>{t('Skip and resync')}</Action>;
  }
  return table.retry === 'due' && <small>{t('Retries by itself')}</small>;
}

function actionsOn(name: string, table: TableInTarget) {
  if (table.state === 'dropped' || table.starting) return null;
  if (table.waiting_columns)
    return <Action onClick={() => askToApproveColumns(name, table)}>{t('Approve columns')}</Action>;
  if (table.state === 'paused' || table.state === 'failed') return remedyFor(name, table);

  const check = table.verified?.wrong ? (
    <Action onClick={() => askToRepair(name, table)}>{t('Repair')}</Action>
  ) : (
    <Action onClick={() => verify(name, table)}>{t('Verify')}</Action>
  );
  return (
    <div class="actions">
      {table.state === 'streaming' && check}
      <Action onClick={() => askToResync(name, table)}>{t('Resync')}</Action>
    </div>
  );
}

const readersOf = {
  complete: 'Readers still see the old rows.',
  incomplete: 'The load has not ended, so readers see only some rows or none.',
} as const;

/** detailOf returns the progress and the cause of a table, which get the whole width of the list. */
function detailOf(table: TableInTarget) {
  const hasProgress = isLoading(table) && (table.rows > 0 || !table.cause);
  const failure = table.failure && !table.cause?.includes(table.failure) ? table.failure : '';
  if (!hasProgress && !table.cause && !failure && !table.visible_rows) return null;

  const tone = table.state === 'failed' ? 'bad' : table.state === 'paused' ? 'warn' : 'quiet';
  return (
    <>
      {hasProgress && <LoadProgress of={table} label={table.name} />}
      {failure && <p class="cause sentence bad">{failure}</p>}
      {table.cause && (
        <p class={`cause sentence ${tone}`}>{table.waiting ? `${t('Waiting')}: ${table.cause}` : table.cause}</p>
      )}
      {table.compared && (
        <small>{t('The table is compared with its source, and only the rows that differ are written.')}</small>
      )}
      {table.why_loaded && <small>{t('The table is loaded, since {reason}.', { reason: table.why_loaded })}</small>}
      {table.visible_rows && <small>{t(readersOf[table.visible_rows])}</small>}
    </>
  );
}
