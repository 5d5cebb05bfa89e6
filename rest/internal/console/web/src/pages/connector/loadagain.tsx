// Loading data again: a source reads tables once more, and a sink builds its target anew.
import { useEffect, useState } from 'preact/hooks';
import { call, path } from '../../lib/api';
import { splitList } from '../../lib/draft';
import { count } from '../../lib/format';
import { t } from '../../lib/language';
import type { Details, Remedy } from '../../lib/types';
import { Action, Check, Dialog, Input, Notice, open, tell, Warnings } from '../../parts/basics';

export function LoadAgainButton({ connector }: { connector: Details }) {
  const { rights, capabilities, status } = connector;
  if (capabilities.can_resync) {
    return (
      <Action allowed={rights.includes('alter')} onClick={() => open(<SnapshotDialog connector={connector} />)}>
        {t('Resync a table')}
      </Action>
    );
  }
  if (!capabilities.can_rebuild) return null;

  const advised = [
    ...status.tasks.map((task) => task.remedy_action),
    ...(status.conditions ?? []).map((c) => c.remedy?.action),
  ];
  return (
    <RebuildButton connector={connector} action={advised.find((a) => a === 'rebuild-from-snapshot') ?? 'rebuild'} />
  );
}

export function RebuildButton({ connector, action }: { connector: Details; action: Remedy['action'] }) {
  const ask = () => open(<ReloadDialog name={connector.name} needsSnapshot={action === 'rebuild-from-snapshot'} />);
  return (
    <Action allowed={connector.rights.includes('alter-configs')} onClick={ask}>
      {t('Rebuild the target')}
    </Action>
  );
}

/** awaitSignal waits some seconds until the status of the task names a signal, and fails unless it was accepted. */
export async function awaitSignal(connector: string, id: string) {
  for (let looks = 0; looks < 20; looks++) {
    await new Promise((resolve) => setTimeout(resolve, 500));
    const { tasks } = await call<Details['status']>('GET', path`/connectors/${connector}/status`);
    const { accepted, failed } = tasks[0]?.signals ?? {};
    if (failed?.[id]) throw new Error(failed[id]);
    if (accepted?.includes(id)) return;
  }
  throw new Error(t('The source has not responded yet. The request waits for it: check that its task is running.'));
}

/** tablesOf returns the first tables of a source, as far as its conditions and the names of its topics tell them. */
function tablesOf({ topics, status }: Details) {
  const unread = status.conditions?.flatMap((c) => c.remedy?.resync?.tables ?? []) ?? [];
  const read = topics.flatMap((topic) => topic.match(/^(?!__).+\.([^.]+\.[^.]+)$/)?.[1] ?? []);
  return [...new Set([...unread, ...read])].slice(0, 20);
}

function SnapshotDialog({ connector }: { connector: Details }) {
  const [tables, setTables] = useState('');

  async function submit() {
    const signal = { type: 'execute-snapshot', data: { 'data-collections': splitList(tables) } };
    const { id } = await call<{ id: string }>('POST', path`/connectors/${connector.name}/signals`, signal);
    await awaitSignal(connector.name, id);
    tell(t('The source has accepted the request. The activity of its task shows the progress.'));
  }

  return (
    <Dialog title={t('Resync a table')} action={t('Load')} onSubmit={submit}>
      <p>{t('The source sends all rows of the tables again, and keeps streaming changes meanwhile.')}</p>
      <Input
        label={t('Tables')}
        hint={t('As database.table or schema.table, with commas between them. Regular expressions work, too.')}
        required
        value={tables}
        onChange={setTables}
      />
      <div class="buttons">
        {tablesOf(connector).map((table) => (
          <button type="button" onClick={() => setTables([...new Set([...splitList(tables), table])].join(', '))}>
            {table}
          </button>
        ))}
      </div>
    </Dialog>
  );
}

interface Reload {
  state: string;
  backlog: number;
  problem?: string;
  warnings?: string[];
}

function progressOf({ state, problem, backlog }: Reload) {
  if (problem) return `${state}. ${problem}`;
  if (state === 'SNAPSHOTTING') return t('It waits until the source has read its tables again.');
  if (state === 'DONE') return t('The last reload is done.');
  if (state === 'CANCELLED') return t('The last reload was cancelled.');
  return t('Records left: {count}.', { count: count(backlog) });
}

function ReloadDialog({ name, needsSnapshot }: { name: string; needsSnapshot: boolean }) {
  const reloadPath = path`/api/v1/connectors/${name}/reload`;
  const [fromSnapshot, setFromSnapshot] = useState(needsSnapshot);
  const [force, setForce] = useState(false);
  const [skipsBadRecords, setSkipsBadRecords] = useState(false);
  const [reload, setReload] = useState<Reload>();
  const isUnderWay = reload && !['DONE', 'CANCELLED'].includes(reload.state);

  // It fails if there has been no reload.
  const look = () =>
    call<Reload>('GET', reloadPath).then(
      (now) => setReload((last) => ({ ...last, problem: undefined, ...now })),
      () => {},
    );
  useEffect(() => void look(), []);
  useEffect(() => {
    const timer = isUnderWay ? setInterval(look, 1000) : 0;
    return () => clearInterval(timer);
  }, [isUnderWay]);

  async function submit() {
    const request = { from_snapshot: fromSnapshot ? 'auto' : undefined, force, skip_bad_records: skipsBadRecords };
    setReload(await (isUnderWay ? call<Reload>('DELETE', reloadPath) : call<Reload>('POST', reloadPath, request)));
    return false;
  }

  return (
    <Dialog
      title={t('Rebuild the target')}
      action={isUnderWay ? t('Cancel the reload') : t('Start')}
      danger={isUnderWay}
      closeText={t('Close')}
      onSubmit={submit}
    >
      <p>{t('A copy of the sink fills a new target while the old one serves. At the end the new one replaces it.')}</p>
      <p>{t('The old target may then be deleted. Messages call this a reload.')}</p>
      {!isUnderWay && (
        <>
          <Check
            label={t('Have the source read its tables again (from-snapshot)')}
            value={fromSnapshot}
            onChange={setFromSnapshot}
          />
          <Check
            label={t('Skip the records that the sink would skip (skip-bad-records)')}
            value={skipsBadRecords}
            onChange={setSkipsBadRecords}
          />
          <Check
            label={t('Even if the new target may lack what the old one has (force)')}
            value={force}
            onChange={setForce}
          />
        </>
      )}
      {reload && <Notice tone={reload.problem ? 'bad' : 'quiet'}>{progressOf(reload)}</Notice>}
      <Warnings of={reload?.warnings} />
    </Dialog>
  );
}
