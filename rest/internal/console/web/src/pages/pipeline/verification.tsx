import { useEffect, useState } from 'preact/hooks';
import { call, path, query } from '../../lib/api';
import { count } from '../../lib/format';
import { t } from '../../lib/language';
import type { TableVerification, Verification } from '../../lib/pipeline';
import { usePoll } from '../../lib/poll';
import { parameter, setParameters } from '../../lib/route';
import { Action, Card, Loaded, Notice, Warnings } from '../../parts/basics';
import { VerdictBadge } from '../../parts/pipeline';
import { Table } from '../../parts/table';

const maxShown = 20;

/** VerificationCard shows the verification whose id is in the address. */
export function VerificationCard({ pipeline }: { pipeline: string }) {
  const address = path`/pipelines/${pipeline}/verify` + query({ id: parameter('verification') });

  // The report has every table, so it is not asked for again once it is there.
  const [hasEnded, setEnded] = useState(false);
  const polled = usePoll<Verification>(hasEnded ? undefined : address, 1000);
  const isRunning = polled.data?.state === 'running';
  useEffect(() => setEnded(!isRunning && Boolean(polled.data ?? polled.error?.status === 404)), [polled]);

  const action = isRunning ? (
    <Action onClick={() => call('DELETE', address)}>{t('Cancel')}</Action>
  ) : (
    <Action onClick={() => setParameters({ verification: '' })}>{t('Close')}</Action>
  );
  return (
    <Card title={t('Verification')} actions={action}>
      <Loaded from={polled}>{(report) => (isRunning ? <Running of={report} /> : <Report of={report} />)}</Loaded>
    </Card>
  );
}

const Running = ({ of: { done, total } }: { of: Verification }) => (
  <div class="load">
    <progress aria-label={t('Verification')} value={done} max={total} />
    <span class="number">{t('{done} of {total} tables', { done: count(done), total: count(total) })}</span>
  </div>
);

function Report({ of: report }: { of: Verification }) {
  const tables = report.tables ?? [];
  const isEqual = ({ verdict }: TableVerification) => verdict === 'equal' || verdict === 'repaired';
  const counts = { equal: count(tables.filter(isEqual).length), total: count(report.total) };
  const notable = tables
    .filter((table) => table.verdict !== 'equal' || table.exceptions)
    .sort((a, b) => Number(isEqual(a)) - Number(isEqual(b)));

  return (
    <>
      <Notice tone={report.equal ? 'good' : 'warn'}>
        {report.state === 'cancelled' && t('The verification was cancelled.') + ' '}
        {t('Tables that are equal to their source: {equal} of {total}.', counts)}
      </Notice>
      <Warnings of={report.not_replicated?.slice(0, maxShown)} />
      <Table
        rows={notable.slice(0, maxShown)}
        keyOf={(table) => `${table.topic} ${table.target}`}
        columns={[
          { title: t('Table'), cell: (table) => table.table },
          { title: t('Target'), width: '13%', cell: (table) => table.target },
          { title: t('Outcome'), width: '10rem', cell: (table) => <VerdictBadge of={table.verdict} /> },
          { title: t('Missing rows'), width: '7.5rem', kind: 'number', cell: (table) => count(table.missing ?? 0) },
          { title: t('Extra rows'), width: '7.5rem', kind: 'number', cell: (table) => count(table.extra ?? 0) },
          { title: t('Changed rows'), width: '7.5rem', kind: 'number', cell: (table) => count(table.changed ?? 0) },
        ]}
        detail={(table) => notesOn(table).map((note) => <p class="cause sentence quiet">{note}</p>)}
      />
      {notable.length > maxShown && (
        <footer class="pager">{t('and {count} more', { count: count(notable.length - maxShown) })}</footer>
      )}
    </>
  );
}

function notesOn({ cause, columns, exceptions = [] }: TableVerification) {
  return [
    cause,
    columns && t('Columns that differ: {names}', { names: Object.keys(columns).join(', ') }),
    ...exceptions.map(({ column, reason }) => (column ? t('Column {name}', { name: column }) + ': ' : '') + reason),
  ].filter(Boolean);
}
