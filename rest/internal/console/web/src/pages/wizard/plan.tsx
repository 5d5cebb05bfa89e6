import { count, none } from '../../lib/format';
import { t, type Text } from '../../lib/language';
import type { Plan, PlanMessage, PlannedReplica, PlannedTable } from '../../lib/pipeline';
import { Badge, Card, Figure, Filter, Notice, Pager, type Tone } from '../../parts/basics';
import { Table } from '../../parts/table';
import { selectPage, sizeOf } from './tables';

/** actions has those first that a user should know of. */
const actions: Record<PlannedReplica['action'], [Text, Tone]> = {
  pause: ['Would pause', 'warn'],
  adopt: ['Replace its rows', 'warn'],
  resync: ['Resync', 'busy'],
  alter: ['Alter', 'busy'],
  create: ['Create and load', 'good'],
  keep: ['No change', 'quiet'],
};

/** Row is a table in a target. A table that the source can't read may have none. */
interface Row {
  name: string;
  table: PlannedTable;
  target?: string;
  replica?: PlannedReplica;
  action: PlannedReplica['action'];
}

function rowsOf(table: PlannedTable): Row[] {
  const rows = Object.entries(table.targets ?? {}).map(([target, replica]): Row => ({
    name: table.name,
    table,
    target,
    replica,
    action: table.problem ? 'pause' : replica.action,
  }));
  return rows.length || !table.problem ? rows : [{ name: table.name, table, action: 'pause' }];
}

const maxLeftOut = 50;

const describe = ({ subject, message }: PlanMessage) => (subject ? `${subject}: ${message}` : message);

export function PlanStep({ plan }: { plan: Plan }) {
  const rank = ({ action }: Row) => Object.keys(actions).indexOf(action);
  const rows = plan.tables.flatMap(rowsOf).sort((a, b) => rank(a) - rank(b));
  const { matching, shown } = selectPage(rows);
  const paused = new Set(rows.filter(({ action }) => action === 'pause').map(({ name }) => name)).size;
  const loaded = [
    ...new Set(rows.flatMap((row) => (['create', 'adopt', 'resync'].includes(row.action) ? row.table : []))),
  ];
  const sumOf = (key: 'rows' | 'bytes') => loaded.reduce((sum, table) => sum + Math.max(table[key], 0), 0);
  const leftOut = plan.left_out ?? [];

  return (
    <>
      {plan.problems?.map((found) => (
        <Notice tone="bad">{describe(found)}</Notice>
      ))}
      {plan.warnings?.map((found) => (
        <Notice tone="warn">{describe(found)}</Notice>
      ))}
      <div class="figures">
        <Figure label={t('Tables to load')} value={count(loaded.length)} />
        <Figure label={t('Rows, estimated')} value={count(sumOf('rows'))} />
        <Figure label={t('Size, estimated')} value={sizeOf({ bytes: sumOf('bytes') })} />
        <Figure label={t('Would pause')} value={count(paused)} tone={paused ? 'warn' : undefined} />
      </div>

      <Card title={t('Tables')} actions={<Filter label={t('Filter tables')} />}>
        <Table
          rows={shown}
          keyOf={({ name, target }) => `${name} ${target}`}
          empty={rows.length ? t('Nothing matches.') : t('No table is reported.')}
          columns={[
            { title: t('Table'), kind: 'wrap', cell: ({ name }) => name },
            { title: t('Rows'), width: '6.5rem', kind: 'number', cell: ({ table }) => count(table.rows) },
            { title: t('Key'), width: '10%', cell: ({ table }) => table.key?.join(', ') ?? none },
            { title: t('Target'), width: '13%', cell: ({ target }) => target },
            { title: t('Name there'), kind: 'wrap', cell: ({ replica }) => replica?.table },
            {
              title: t('Action'),
              width: '11.5rem',
              cell: ({ action }) => <Badge tone={actions[action][1]}>{t(actions[action][0])}</Badge>,
            },
          ]}
          detail={notesOn}
        />
        <Pager total={matching.length} />
      </Card>

      {plan.source_changes && (
        <Card title={t('Changes in the source')}>
          <Table
            rows={plan.source_changes}
            columns={[
              { title: t('Kind'), width: '11rem', cell: ({ kind }) => kind },
              { title: t('Name'), width: '30%', cell: ({ name }) => name },
              { title: t('Description'), kind: 'wrap', cell: ({ detail }) => detail },
            ]}
          />
        </Card>
      )}
      {leftOut.length > 0 && (
        <Card title={t('Left out')}>
          <Table
            rows={leftOut.slice(0, maxLeftOut)}
            columns={[
              { title: t('Name'), width: '30%', cell: ({ name }) => name },
              { title: t('Reason'), kind: 'wrap', cell: ({ reason }) => reason },
            ]}
          />
          {leftOut.length > maxLeftOut && (
            <footer class="pager">{t('and {count} more', { count: count(leftOut.length - maxLeftOut) })}</footer>
          )}
        </Card>
      )}
    </>
  );
}

/** notesOn says why a table would pause, be resynced or load slowly, and which columns are hidden or changed. */
function notesOn({ table, replica, action }: Row) {
  const cause = table.problem ?? replica?.cause;
  const hidden = table.columns
    ?.filter(({ rule }) => rule && rule !== 'add')
    .map(({ name, rule }) => `${name} (${rule})`);
  const changed = replica?.columns?.filter(({ converted, losses }) => converted || losses) ?? [];
  const typeOf = (source?: string) => table.columns?.find(({ name }) => name === source)?.type ?? '';

  return [
    cause && <p class={`cause sentence ${action === 'pause' ? 'warn' : 'quiet'}`}>{cause}</p>,
    hidden?.length ? <small>{`${t('Hidden columns')}: ${hidden.join(', ')}`}</small> : null,
    table.slow_load && <small>{`${t('Loaded as rows, which is slower')}: ${table.slow_load}`}</small>,
    ...changed.map(({ name, source, type, losses = [] }) => (
      <small>{[`${name}: ${typeOf(source)} → ${type}`, ...losses].join('; ')}</small>
    )),
  ];
}
