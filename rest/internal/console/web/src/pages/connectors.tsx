import { useState } from 'preact/hooks';
import { call, messageOf, path, query, session } from '../lib/api';
import { count, duration } from '../lib/format';
import { t, type Text } from '../lib/language';
import { usePoll } from '../lib/poll';
import { link, parameter, route, setParameters } from '../lib/route';
import type { Counts, Page, Summary } from '../lib/types';
import { Card, Choice, Dialog, Filter, Loaded, open, Pager, tell, Title, Warnings } from '../parts/basics';
import { ConnectorName, HealthBadge, healths, textOf, typeOf } from '../parts/health';
import { type Column, Table } from '../parts/table';

/** actions has the calls that change the state of a connector, by the text of their buttons. */
export const actions = {
  'Restart what failed': (name: string) =>
    call('POST', path`/connectors/${name}/restart?includeTasks=true&onlyFailed=true`),
  Restart: (name: string) => call('POST', path`/connectors/${name}/restart?includeTasks=true`),
  Pause: (name: string) => call('PUT', path`/connectors/${name}/pause`),
  Resume: (name: string) => call('PUT', path`/connectors/${name}/resume`),
  Stop: (name: string) => call('PUT', path`/connectors/${name}/stop`),
  Delete: async (name: string) => {
    const answer = await call<{ warnings: string[] } | undefined>('DELETE', path`/connectors/${name}`);
    if (answer?.warnings) throw new Error(answer.warnings.join('\n')); // the dialog stays, and shows what is left
  },
} satisfies Partial<Record<Text, unknown>>;

export const reasonOf = (c: Summary) => c.reason ?? c.warning ?? '';

const noConnectors = () =>
  session.value!.may_create ? t('There are no connectors yet.') : t('There are no connectors that you may see.');

export const NewConnectorLink = () =>
  session.value!.may_create ? (
    <a class="button primary" href={link('new')}>
      {t('New connector')}
    </a>
  ) : null;

export function ConnectorsPage() {
  const { q, health, plugin, worker, sort, offset } = route.value.parameters;
  const list = usePoll<Page<Summary> & { verdicts: Counts }>(
    '/api/v1/connectors' + query({ q, verdict: health, plugin, worker, sort, offset }),
    2000,
  );
  const [chosen, setChosen] = useState<string[]>([]);
  const names = list.data?.items.map(({ name }) => name) ?? [];
  const selected = chosen.filter((name) => names.includes(name)); // nothing is changed that the user does not see

  const counts = list.data?.verdicts ?? {};
  const total = Object.values(counts).reduce((sum, n) => sum + n, 0);
  const options = healths
    .filter((h) => counts[h] || h === health)
    .map((h): [string, string] => [h, `${textOf(h)} ${count(counts[h] ?? 0)}`]);

  const selection: Column<Summary> = {
    width: '2.6rem',
    title: (
      <input
        type="checkbox"
        aria-label={t('Select all')}
        checked={selected.length === names.length}
        onChange={(event) => setChosen(event.currentTarget.checked ? names : [])}
      />
    ),
    cell: ({ name }) => (
      <input
        type="checkbox"
        aria-label={t('Select {name}', { name })}
        checked={selected.includes(name)}
        onChange={(event) =>
          setChosen(event.currentTarget.checked ? [...selected, name] : selected.filter((n) => n !== name))
        }
      />
    ),
  };

  return (
    <>
      <Title text={t('Connectors')}>
        <NewConnectorLink />
      </Title>
      <div class="toolbar">
        <Filter label={t('Filter by name')} />
        <Choice
          label={t('Health')}
          value={parameter('health')}
          options={[['', `${t('All')} ${count(total)}`], ...options]}
          onChange={(health) => setParameters({ health, offset: '' })}
        />
        {(plugin || worker) && (
          <button onClick={() => setParameters({ plugin: '', worker: '', offset: '' })}>{plugin ?? worker} ×</button>
        )}
      </div>
      <Warnings of={list.data?.warnings} />
      <Loaded from={list}>
        {({ items, total }) => (
          <Card>
            <Table
              rows={items}
              keyOf={(c) => c.name}
              columns={[selection, ...columns()]}
              empty={q || health || plugin || worker || offset ? t('Nothing matches.') : noConnectors()}
            />
            <Pager total={total} />
          </Card>
        )}
      </Loaded>
      {selected.length > 0 && (
        <footer class="bar">
          <strong>{t('Selected: {count}', { count: selected.length })}</strong>
          {(['Restart what failed', 'Pause', 'Resume', 'Stop', 'Delete'] as const).map((action) => (
            <button
              class={action === 'Delete' ? 'danger' : ''}
              onClick={() => open(<ForEach action={action} names={selected} />)}
            >
              {t(action)}
            </button>
          ))}
        </footer>
      )}
    </>
  );
}

const columns = (): Column<Summary>[] => [
  {
    title: t('Name'),
    sort: 'name',
    width: '23%',
    cell: (c) => (
      <>
        <ConnectorName name={c.name} />
        <small title={c.plugin}>
          {typeOf(c)} · {c.plugin}
        </small>
      </>
    ),
  },
  {
    title: t('Health'),
    sort: 'verdict',
    cell: (c) => (
      <span title={reasonOf(c)}>
        <HealthBadge of={c.verdict} /> <span class={c.reason ? '' : 'verdict warn'}>{reasonOf(c)}</span>
      </span>
    ),
  },
  { title: t('Tasks'), width: '4.5rem', kind: 'number', cell: (c) => `${c.running_tasks}/${c.tasks}` },
  { title: t('Records/s'), sort: 'rate', width: '6.8rem', kind: 'number', cell: (c) => count(c.rate) },
  { title: t('Lag'), sort: 'lag', width: '7rem', kind: 'number', cell: (c) => count(c.lag) },
  { title: t('Latency'), sort: 'delay', width: '5.8rem', kind: 'number', cell: (c) => duration(c.delay) },
  { title: t('Skipped'), sort: 'skipped', width: '6.2rem', kind: 'number', cell: (c) => count(c.skipped) },
];

/** ForEach does an action with several connectors, and shows what became of each. */
function ForEach({ action, names }: { action: keyof typeof actions; names: string[] }) {
  const [outcomes, setOutcomes] = useState(new Map<string, string>()); // "": it has worked

  async function submit() {
    const now = new Map(outcomes);
    for (const name of names.filter((name) => now.get(name) !== '')) {
      now.set(name, await actions[action](name).then(() => '', messageOf));
      setOutcomes(new Map(now));
    }
    if ([...now.values()].some(Boolean)) return false;
    tell(t('Done.'));
  }

  const deletes = action === 'Delete';
  return (
    <Dialog
      title={t(action)}
      action={t(action)}
      danger={deletes}
      mustType={deletes ? 'delete' : undefined}
      onSubmit={submit}
    >
      {deletes && (
        <p>{t('The configuration is deleted, and so is the replication slot of a source. Offsets and topics stay.')}</p>
      )}
      <div class="preview" tabIndex={0}>
        <Table
          rows={names}
          columns={[
            { title: t('Connector'), cell: (name) => name },
            {
              title: t('Outcome'),
              kind: 'wrap',
              cell: (name) => (outcomes.get(name) === '' ? t('Done.') : outcomes.get(name)),
            },
          ]}
        />
      </div>
    </Dialog>
  );
}
