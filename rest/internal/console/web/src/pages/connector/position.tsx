import { call, path, query } from '../../lib/api';
import { none } from '../../lib/format';
import { t } from '../../lib/language';
import { usePoll } from '../../lib/poll';
import type { Details } from '../../lib/types';
import { Action, Card, Loaded, open, Warnings } from '../../parts/basics';
import { MoveDialog } from '../../parts/move';
import { Table } from '../../parts/table';

type Members = Record<string, unknown> | null;

interface Result {
  changes?: { partition: Members; old: Members; new: Members; effect: string }[];
  warnings?: string[];
}

/** describe returns a line for each member of a partition or an offset. */
function describe(members: Members) {
  const text = (value: unknown) => (typeof value === 'string' ? value : JSON.stringify(value));
  const lines = Object.entries(members ?? {}).map(([name, value]) => `${name.replace(/^kafka_/, '')}: ${text(value)}`);
  return lines.join('\n') || none;
}

export function PositionTab({ connector: { name, rights } }: { connector: Details }) {
  const stored = usePoll<{ offsets: { partition: Members; offset: Members }[] }>(
    path`/connectors/${name}/offsets`,
    5000,
  );

  async function move(to: string, isDryRun: boolean) {
    const offsetsPath = path`/api/v1/connectors/${name}/offsets` + query({ dry_run: String(isDryRun), stop: 'true' });
    const result = await (to === 'none'
      ? call<Result>('DELETE', offsetsPath)
      : call<Result>('PATCH', offsetsPath, { to }));
    return (
      <>
        <Warnings of={result.warnings} />
        <Table
          rows={result.changes ?? []}
          empty={t('Nothing would change.')}
          columns={[
            { title: t('Partition'), kind: 'wrap', cell: (change) => describe(change.partition) },
            { title: t('Now'), kind: 'wrap', cell: (change) => describe(change.old) },
            { title: t('Afterwards'), kind: 'wrap', cell: (change) => describe(change.new) },
            { title: t('Effect'), kind: 'wrap', cell: (change) => change.effect },
          ]}
        />
      </>
    );
  }

  const askToMove = () =>
    open(
      <MoveDialog
        text={t('The connector is stopped for the change, and gets its state back afterwards.')}
        otherOptions={[['none', t('Forget all offsets, as if it were new')]]}
        move={move}
      />,
    );

  return (
    <Card
      title={t('Stored offsets')}
      actions={
        <Action allowed={rights.includes('alter-configs') && rights.includes('alter')} onClick={askToMove}>
          {t('Move the offsets')}
        </Action>
      }
    >
      <Loaded from={stored}>
        {({ offsets }) => (
          <Table
            rows={offsets}
            empty={t('It has stored no offsets yet.')}
            columns={[
              { title: t('Partition'), kind: 'wrap', cell: (row) => describe(row.partition) },
              { title: t('Offset'), kind: 'wrap', cell: (row) => describe(row.offset) },
            ]}
          />
        )}
      </Loaded>
    </Card>
  );
}
