import { useState } from 'preact/hooks';
import { call, messageOf, path, session } from '../lib/api';
import { count, duration, moment } from '../lib/format';
import { t, type Text } from '../lib/language';
import { usePoll } from '../lib/poll';
import { go, link, parameter } from '../lib/route';
import type { Condition, Page, Plugin, State } from '../lib/types';
import { Action, Badge, Card, Check, Code, Dialog, Filter, Input, Loaded, Notice, open, Pager } from '../parts/basics';
import { pageSize, tell, Title, toast, type Tone, Warnings } from '../parts/basics';
import { ConnectorName, HealthBadge } from '../parts/health';
import { Name, Table } from '../parts/table';

const looks = {
  failed: ['Failed', 'bad'],
  paused: ['Paused', 'warn'],
  resyncing: ['Resyncing', 'busy'],
  loading: ['Loading', 'busy'],
  streaming: ['Streaming', 'good'],
  dropped: ['Dropped', 'quiet'],
  deleting: ['Being deleted', 'quiet'],
} satisfies Record<string, [Text, Tone]>;

const verdicts = {
  equal: ['Equal', 'good'],
  repaired: ['Repaired', 'good'],
  differs: ['Differs', 'bad'],
  altered: ['Altered by hand', 'bad'],
  missing: ['Table is missing', 'bad'],
  undecided: ['Undecided', 'warn'],
  resyncing: ['Resyncing', 'warn'],
  halted: ['Halted', 'warn'],
  unreachable: ['Unreachable', 'warn'],
  failed: ['Failed', 'warn'],
  skipped: ['Not verifiable', 'quiet'],
} satisfies Record<string, [Text, Tone]>;

interface TableState {
  state: keyof typeof looks;
  cause?: string;
  rows: number;
  expected_rows?: number;
  lag_ms: number;
  needs_approval?: boolean;
  verified?: { at_ms: number; verdict: keyof typeof verdicts; wrong?: boolean };
}

interface Side {
  name: string;
  connector: string;
  url: string;
  state: State;
  problem?: string;
  conditions?: Condition[];
}

interface Pipeline {
  name: string;
  state: keyof typeof looks;
  paused?: boolean;
  source: Side;
  targets: Side[];
  counts: Record<string, number>;
  lag_ms: number;
  tables?: { name: string; topic: string; source?: TableState; targets: Record<string, TableState> }[];
}

const StateBadge = ({ of }: { of: keyof typeof looks }) => <Badge tone={looks[of][1]}>{t(looks[of][0])}</Badge>;

const describeCounts = ({ counts }: Pipeline) =>
  Object.entries(looks)
    .flatMap(([state, [text]]) => (counts[state] ? `${t(text)}: ${count(counts[state])}` : []))
    .join(', ');

export function PipelinesPage() {
  const pipelines = usePoll<Pipeline[]>('/pipelines', 2000);

  return (
    <>
      <Title text={t('Pipelines')}>
        <Action kind="primary" allowed={session.value!.may_create} onClick={() => go(link('new-pipeline'))}>
          {t('New pipeline')}
        </Action>
      </Title>
      <Loaded from={pipelines}>
        {(all) => (
          <Card>
            <Table
              rows={all}
              keyOf={({ name }) => name}
              empty={t(
                'There are no pipelines yet. A pipeline keeps the tables of a target equal to those of a database.',
              )}
              columns={[
                {
                  title: t('Name'),
                  width: '16%',
                  cell: ({ name }) => <Name text={name} href={link('pipelines', name)} />,
                },
                { title: t('State'), width: '8.5rem', cell: ({ state }) => <StateBadge of={state} /> },
                { title: t('Source'), cell: ({ source }) => source.url },
                {
                  title: t('Targets'),
                  width: '14%',
                  cell: ({ targets }) => targets.map(({ name }) => name).join(', '),
                },
                { title: t('Tables'), width: '20%', cell: describeCounts },
                { title: t('Time lag'), width: '6rem', kind: 'number', cell: ({ lag_ms }) => duration(lag_ms / 1000) },
              ]}
            />
          </Card>
        )}
      </Loaded>
    </>
  );
}

/** change makes a call for a pipeline. Its warnings stay until they are closed. */
async function change(method: string, address: string, done: string, body?: object) {
  const { warnings } = await call<{ warnings?: string[] }>(method, address, body);
  if (warnings) toast.value = { tone: 'warn', text: [done, ...warnings].join(' ') };
  else tell(done);
}

function askToResync(name: string, row?: Row) {
  const request = row && { tables: [row.name], targets: [row.target] };
  open(
    <Dialog
      title={t('Resync {name}', { name: row?.name ?? name })}
      action={t('Resync')}
      onSubmit={() => change('POST', path`/pipelines/${name}/resync`, t('Done.'), request)}
    >
      <p>{t('The source sends all rows again. Readers see the old table until the new one is complete.')}</p>
    </Dialog>,
  );
}

function askToResume(name: string, row: Row) {
  const request = { tables: [row.name], targets: [row.target] };
  open(
    <Dialog
      title={row.name}
      action={row.needs_approval ? t('Approve') : t('Resume')}
      onSubmit={() => change('POST', path`/pipelines/${name}/resume`, t('Done.'), request)}
    >
      <p>{row.cause}</p>
    </Dialog>,
  );
}

function askToAccept(name: string) {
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

function askToDelete(name: string) {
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
async function preview(name: string, file?: object) {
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

export function PipelinePage({ name }: { name: string }) {
  const file = usePoll<{ documents?: object }>(path`/pipelines/${name}`);
  const polled = usePoll<Pipeline>(path`/pipelines/${name}/status`, 2000);
  const pipeline = polled.data;

  return (
    <>
      <Title
        text={name}
        parent={[t('Pipelines'), link('pipelines')]}
        badge={pipeline && <StateBadge of={pipeline.state} />}
      >
        {pipeline && (
          <>
            <Action
              done={t('Done.')}
              onClick={() => call('POST', path`/pipelines/${name}/${pipeline.paused ? 'resume' : 'pause'}`)}
            >
              {pipeline.paused ? t('Resume') : t('Pause')}
            </Action>
            {file.data?.documents && <Action onClick={() => preview(name)}>{t('Preview')}</Action>}
            <Action onClick={() => askToResync(name)}>{t('Resync all')}</Action>
            <Action kind="danger" onClick={() => askToDelete(name)}>
              {t('Delete')}
            </Action>
          </>
        )}
      </Title>
      <Loaded from={polled}>
        {(pipeline) => (
          <>
            {[pipeline.source, ...pipeline.targets].map((side) => (
              <Problems key={side.name} pipeline={name} side={side} />
            ))}
            <Card title={t('Connectors')}>
              <Table
                rows={[pipeline.source, ...pipeline.targets]}
                keyOf={(side) => side.name}
                columns={[
                  { title: t('Connector'), width: '24%', cell: (side) => <ConnectorName name={side.connector} /> },
                  { title: t('State'), width: '8.5rem', cell: (side) => <HealthBadge of={side.state} /> },
                  { title: 'URL', cell: (side) => side.url },
                ]}
              />
            </Card>
            <Tables pipeline={pipeline} />
          </>
        )}
      </Loaded>
    </>
  );
}

const tones: Record<Condition['severity'], Tone> = { info: 'quiet', warning: 'warn', 'data-loss': 'bad', error: 'bad' };

const Problems = ({ pipeline, side }: { pipeline: string; side: Side }) => (
  <>
    {side.problem && <Notice tone={side.state === 'FAILED' ? 'bad' : 'warn'}>{`${side.name}: ${side.problem}`}</Notice>}
    {side.conditions?.map(({ code, severity, message }) => (
      <Notice key={code + severity} tone={tones[severity]}>
        <span>{`${side.name}: ${message}`}</span>
        {code === 'source-replaced' && <Action onClick={() => askToAccept(pipeline)}>{t('Accept this source')}</Action>}
      </Notice>
    ))}
  </>
);

/** Row is a table in a target. */
type Row = TableState & { name: string; topic: string; target: string };

function describeRows({ state, rows, expected_rows = 0 }: Row) {
  const isLoading = (state === 'loading' || state === 'resyncing') && expected_rows > rows;
  return isLoading ? `${count(rows)} / ~${count(expected_rows)}` : count(rows);
}

function describeVerified({ verified }: Row) {
  if (!verified) return t('Never');
  const [text, tone] = verdicts[verified.verdict];
  return (
    <>
      <Badge tone={verified.wrong ? 'bad' : tone}>{t(text)}</Badge> {moment(verified.at_ms)}
    </>
  );
}

function Tables({ pipeline }: { pipeline: Pipeline }) {
  const needsAttention = ({ state }: Row) => Number(state === 'failed' || state === 'paused');
  const rows = (pipeline.tables ?? [])
    .flatMap(({ name, topic, targets }) =>
      Object.entries(targets).map(([target, state]) => ({ ...state, name, topic, target })),
    )
    .filter((row) => `${row.name} ${row.target} ${row.state}`.toLowerCase().includes(parameter('q').toLowerCase()))
    .sort((a, b) => needsAttention(b) - needsAttention(a));
  const offset = Number(parameter('offset'));

  const actionOf = (row: Row) =>
    row.state === 'paused' ? (
      <Action onClick={() => askToResume(pipeline.name, row)}>{row.needs_approval ? t('Approve') : t('Resume')}</Action>
    ) : (
      row.state !== 'dropped' && <Action onClick={() => askToResync(pipeline.name, row)}>{t('Resync')}</Action>
    );

  return (
    <Card title={t('Tables')} actions={<Filter label={t('Filter tables')} />}>
      <Table
        rows={rows.slice(offset, offset + pageSize)}
        keyOf={(row) => `${row.topic} ${row.target}`}
        empty={t('No table is reported.')}
        columns={[
          { title: t('Table'), width: '20%', cell: (row) => <Name text={row.name} href={link('topics', row.topic)} /> },
          { title: t('Target'), width: '10%', cell: (row) => row.target },
          { title: t('State'), width: '8.5rem', cell: (row) => <StateBadge of={row.state} /> },
          { title: t('Rows loaded'), width: '11rem', kind: 'number', cell: describeRows },
          { title: t('Time lag'), width: '5.5rem', kind: 'number', cell: (row) => duration(row.lag_ms / 1000) },
          { title: t('Last verified'), width: '11rem', kind: 'wrap', cell: describeVerified },
          { title: t('Reason'), kind: 'wrap', cell: (row) => row.cause },
          { title: t('Action'), width: '7.5rem', kind: 'number', cell: actionOf },
        ]}
      />
      <Pager total={rows.length} />
    </Card>
  );
}

/** nameLike returns a name for a pipeline or a target that is like a part of a URL. */
const nameLike = (part = '') =>
  part
    .replace(/\$\{[^}]*\}|[^\w-]+/g, '_')
    .replace(/^[_-]+|[_-]+$/g, '')
    .slice(0, 48);

export function NewPipelinePage() {
  const plugins = usePoll<Page<Plugin>>('/api/v1/plugins');
  const [source, setSource] = useState('');
  const [target, setTarget] = useState('');
  const [givenName, setName] = useState<string>();
  const [documents, setDocuments] = useState('');
  const [adopts, setAdopts] = useState(false);
  const [error, setError] = useState('');
  const [isBusy, setBusy] = useState(false);

  // What follows a slash in a password must not become the name.
  const name = givenName ?? nameLike(source.match(/:\/\/[^/]+\/([^/?@]*)(?:\?[^@]*)?$/)?.[1]);
  const examples = (type: string) =>
    plugins.data?.items.flatMap((plugin) => (plugin.type === type && plugin.pipeline_urls) || []).join(', ');

  function file() {
    const targetName = nameLike(target.match(/^\s*([a-z0-9]+)[\w+.-]*:\/\//i)?.[1].toLowerCase()) || 'target';
    return {
      name,
      source: { url: source.trim() },
      documents: documents.trim() ? JSON.parse(documents) : undefined,
      targets: { [targetName]: { url: target.trim(), adopt: adopts } },
    };
  }

  async function create(event: Event) {
    event.preventDefault();
    if (isBusy) return;
    setBusy(true);
    setError('');
    try {
      await call('POST', '/pipelines', file());
      tell(t('{name} was created.', { name }));
      go(link('pipelines', name));
    } catch (error) {
      setError(messageOf(error));
    }
    setBusy(false);
  }

  return (
    <>
      <Title text={t('New pipeline')} parent={[t('Pipelines'), link('pipelines')]} />
      <Card>
        <form class="fields" onSubmit={create}>
          <Input label={t('Source URL')} value={source} onChange={setSource} hint={examples('source')} required />
          <Input label={t('Target URL')} value={target} onChange={setTarget} hint={examples('sink')} required />
          <Input label={t('Name')} value={name} onChange={setName} required />
          <div class="input">
            <label for="documents">{t('Joined documents as JSON, in the place of tables (optional)')}</label>
            <textarea
              id="documents"
              rows={4}
              spellcheck={false}
              placeholder='{"orders": {"root": "orders", "embed": {"customer": {"table": "customers"}}}}'
              value={documents}
              onInput={(event) => setDocuments(event.currentTarget.value)}
            />
          </div>
          {documents.trim() && (
            <div>
              <Action onClick={async () => preview(name, file())}>{t('Preview')}</Action>
            </div>
          )}
          <Check label={t('Replace tables that the target has already')} value={adopts} onChange={setAdopts} />
          {error && (
            <Notice tone="bad">
              <pre>{error}</pre>
            </Notice>
          )}
          <div>
            <button class="primary" aria-disabled={isBusy}>
              {t('Create')}
            </button>
          </div>
        </form>
      </Card>
    </>
  );
}
