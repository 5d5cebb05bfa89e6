// What a user can ask of a pipeline, or of one of its tables.
import { useState } from 'preact/hooks';
import { call, path } from '../../lib/api';
import { t } from '../../lib/language';
import type { TableInTarget, Verification } from '../../lib/pipeline';
import { go, link, setParameters } from '../../lib/route';
import { Check, Code, Dialog, open, tell, toast, Warnings } from '../../parts/basics';

/** change makes a call for a pipeline. Its warnings stay until they are closed. */
async function change(method: string, address: string, done: string, body?: object) {
  const { warnings } = await call<{ warnings?: string[] }>(method, address, body);
  if (warnings) toast.value = { tone: 'warn', text: [done, ...warnings].join(' ') };
  else tell(done);
}

/** only returns the part of a request that selects a table, or all tables if none is given. */
const only = (table?: TableInTarget) => (table ? { tables: [table.name], targets: [table.target] } : {});

/** verify starts a verification, and puts its id into the address, which makes the page show it. */
export async function verify(name: string, table?: TableInTarget, repairs?: { repair: true; confirm: boolean }) {
  const { id } = await call<Verification>('POST', path`/pipelines/${name}/verify`, { ...only(table), ...repairs });
  setParameters({ verification: id });
  scrollTo(0, 0);
}

export const askToRepair = (name: string, table?: TableInTarget) => open(<RepairDialog name={name} table={table} />);

function RepairDialog({ name, table }: { name: string; table?: TableInTarget }) {
  const [confirm, setConfirm] = useState(false);
  return (
    <Dialog
      title={t('Repair {name}', { name: table?.name ?? name })}
      action={t('Repair')}
      onSubmit={() => verify(name, table, { repair: true, confirm })}
    >
      <p>
        {t('The rows are compared with the source. Those that differ are written again, and extra rows are deleted.')}
      </p>
      <Check
        label={t('Also if that deletes more than 1,000 rows and more than half of a table')}
        value={confirm}
        onChange={setConfirm}
      />
    </Dialog>
  );
}

export function askToResync(name: string, table?: TableInTarget) {
  open(
    <Dialog
      title={t('Resync {name}', { name: table?.name ?? name })}
      action={t('Resync')}
      onSubmit={() => change('POST', path`/pipelines/${name}/resync`, t('Done.'), only(table))}
    >
      <p>
        {t(
          'The source sends all rows again. In the mode mirror, most targets show the old table until the new one is complete.',
        )}
      </p>
    </Dialog>,
  );
}

export function askToSkip(name: string, table: TableInTarget) {
  const request = { ...only(table), skip_waiting: true };
  open(
    <Dialog
      title={t('Resync {name}', { name: table.name })}
      action={t('Skip and resync')}
      danger
      onSubmit={() => change('POST', path`/pipelines/${name}/resync`, t('Done.'), request)}
    >
      <p>
        {t(
          'The changes that wait for this table are given up, which leaves a gap. To keep them, remove the obstacle in the target instead.',
        )}
      </p>
    </Dialog>,
  );
}

export function askToResume(name: string, table: TableInTarget) {
  open(
    <Dialog
      title={table.name}
      action={table.needs_approval ? t('Approve') : t('Resume')}
      onSubmit={() => change('POST', path`/pipelines/${name}/resume`, t('Done.'), only(table))}
    >
      <p class="sentence">{table.cause}</p>
    </Dialog>,
  );
}

export const askToApproveColumns = (name: string, table: TableInTarget) =>
  open(<ApproveColumnsDialog name={name} table={table} />);

function ApproveColumnsDialog({ name, table }: { name: string; table: TableInTarget }) {
  const [columns, setColumns] = useState<string[]>([]);
  const choose = (column: string, isChosen: boolean) =>
    setColumns(isChosen ? [...columns, column] : columns.filter((other) => other !== column));

  async function approve() {
    if (columns.length === 0) throw new Error(t('Choose at least one column.'));
    await change('POST', path`/pipelines/${name}/approve`, t('Done.'), { tables: [table.name], columns });
  }

  return (
    <Dialog title={table.name} action={t('Approve')} onSubmit={approve}>
      <p>
        {t('These columns may have hidden values. All targets get those that you choose, and the table is resynced.')}
      </p>
      {table.waiting_columns?.map((column) => (
        <Check
          key={column.name}
          label={`${column.name}: ${column.reason}`}
          value={columns.includes(column.name)}
          onChange={(isChosen) => choose(column.name, isChosen)}
        />
      ))}
    </Dialog>
  );
}

export function askToAccept(name: string) {
  open(
    <Dialog
      title={t('Accept this source')}
      action={t('Accept')}
      danger
      mustType={name}
      onSubmit={() => change('POST', path`/pipelines/${name}/resume`, t('Done.'), { accept_replaced_source: true })}
    >
      <p>
        {t(
          'The tables of all targets are replaced by what the source has now. Rows that it has lost are lost there too.',
        )}
      </p>
    </Dialog>,
  );
}

export function askToDelete(name: string) {
  async function remove() {
    await change('DELETE', path`/pipelines/${name}`, t('{name} was deleted.', { name }));
    go(link('pipelines'));
  }
  open(
    <Dialog title={t('Delete {name}', { name })} action={t('Delete')} danger mustType={name} onSubmit={remove}>
      <p>{t('Its connectors, offsets, topics and replication slot are deleted. The tables of its targets stay.')}</p>
    </Dialog>,
  );
}

interface Preview {
  samples: { name: string; documents: unknown[] }[];
  warnings?: string[];
}

/** preview shows the first documents of a file, or without one of the stored pipeline. */
export async function preview(name: string, file?: object) {
  const { samples, warnings } = await call<Preview>(file ? 'POST' : 'GET', path`/pipelines/${name}/preview`, file);
  open(
    <Dialog title={t('Preview')}>
      <Warnings of={warnings} />
      {samples.map(({ name, documents }) => (
        <section key={name}>
          <h3>{name}</h3>
          {documents.length ? (
            <Code text={JSON.stringify(documents[0], null, 2)} />
          ) : (
            <p>{t('The first rows of its root lead to no document.')}</p>
          )}
        </section>
      ))}
    </Dialog>,
  );
}
