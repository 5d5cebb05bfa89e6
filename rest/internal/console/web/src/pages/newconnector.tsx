import { useEffect, useState } from 'preact/hooks';
import { call, messageOf, path, query, session } from '../lib/api';
import { copyOf, losesDeletes, parseDraft, sinkFor } from '../lib/draft';
import { t } from '../lib/language';
import { type Polled, usePoll } from '../lib/poll';
import { go, link, parameter, route } from '../lib/route';
import type { Config, Details, Page, Plugin } from '../lib/types';
import { Card, Check, Filter, Loaded, Notice, tell, Title } from '../parts/basics';
import { Editor } from '../parts/editor';

/** pasted is kept out of the address, since it may have secrets. */
let pasted: Config | undefined;

/** NewConnectorPage has the parameter for, which names the source of a new sink, or copy, which names a connector. */
export function NewConnectorPage({ plugin }: { plugin: string }) {
  return plugin ? <DraftPage plugin={plugin} /> : <Gallery />;
}

function Gallery() {
  const plugins = usePoll<Page<Plugin>>('/api/v1/plugins');
  const source = parameter('for');
  const matches = (p: Plugin) =>
    [p.name, p.doc, ...p.aliases].join(' ').toLowerCase().includes(parameter('q').toLowerCase());

  const tiles = (all: Plugin[], type: string, title: string) => (
    <section>
      <h2>{title}</h2>
      <div class="gallery">
        {all
          .filter((p) => p.type === type && matches(p))
          .map((p) => (
            <a key={p.path + p.name} href={link('new', p.name) + query({ for: source })}>
              <strong title={p.name}>{p.java ? p.name.replace(/.*\./, '') : p.name}</strong>
              <span>{p.java ? p.name : p.doc}</span>
            </a>
          ))}
      </div>
    </section>
  );

  return (
    <>
      <Title
        text={source ? t('New sink for {name}', { name: source }) : t('New connector')}
        parent={[t('Connectors'), link('connectors')]}
      >
        <Filter label={t('Find a plugin')} />
      </Title>
      <Loaded from={plugins}>
        {({ items }) => (
          <>
            {!source && tiles(items, 'source', t('Sources: read from a system into topics'))}
            {tiles(items, 'sink', t('Sinks: write topics into a system'))}
            {!source && <Paste />}
          </>
        )}
      </Loaded>
    </>
  );
}

function Paste() {
  const [text, setText] = useState('');
  const [error, setError] = useState('');

  function submit(event: Event) {
    event.preventDefault();
    try {
      pasted = parseDraft(text);
      go(link('new', pasted['connector.class']));
    } catch (error) {
      setError(messageOf(error));
    }
  }

  return (
    <Card title={t('Or paste a configuration')}>
      <form class="fields" onSubmit={submit}>
        <textarea
          rows={6}
          spellcheck={false}
          aria-label={t('JSON or properties of Kafka Connect or Debezium')}
          placeholder={t('JSON or properties of Kafka Connect or Debezium')}
          value={text}
          onInput={(event) => setText(event.currentTarget.value)}
        />
        {error && <Notice tone="bad">{error}</Notice>}
        <div>
          <button>{t('Continue')}</button>
        </div>
      </form>
    </Card>
  );
}

async function firstDraft(plugin: string): Promise<Config> {
  const { for: source, copy } = route.value.parameters;
  const configOf = (name: string) => call<Config>('GET', path`/connectors/${name}/config`);

  if (source) {
    const details = await call<Details>('GET', path`/api/v1/connectors/${source}`);
    const { items } = await call<Page<Plugin>>('GET', '/api/v1/plugins');
    const sink = items.find((p) => p.name === plugin);
    return sinkFor({ ...details, config: await configOf(source) }, plugin, sink);
  }
  if (copy) {
    return copyOf(await configOf(copy));
  }

  const draft = pasted?.['connector.class'] === plugin ? pasted : { 'connector.class': plugin };
  pasted = undefined;
  return draft;
}

function DraftPage({ plugin }: { plugin: string }) {
  const [first, setFirst] = useState<Polled<Config>>({});
  const [startsStopped, setStartsStopped] = useState(false);
  const source = parameter('for');
  const sourceConfig = usePoll<Config>(source ? path`/connectors/${source}/config` : undefined).data;
  useEffect(() => {
    firstDraft(plugin).then(
      (data) => setFirst({ data }),
      (error) => setFirst({ error }),
    );
  }, []);

  async function create(draft: Config) {
    const request = { name: draft.name ?? '', config: draft, initial_state: startsStopped ? 'STOPPED' : 'RUNNING' };
    const { name } = await call<{ name: string }>('POST', '/connectors', request);
    tell(t('{name} was created.', { name }));
    go(link(plugin === 'pipeline' ? 'pipelines' : 'connectors', name));
  }

  return (
    <>
      <Title text={plugin} parent={[t('New connector'), link('new')]} />
      {sourceConfig && losesDeletes(sourceConfig) && (
        <Notice tone="warn">
          {t(
            'Deletes will not arrive as deletes, since ExtractNewRecordState in {name} drops or rewrites them. To have the sink remove rows, set delete.tombstone.handling.mode=tombstone in that transform.',
            { name: source },
          )}
        </Notice>
      )}
      <Loaded from={first}>
        {(draft) => (
          <Editor
            first={draft}
            isNew
            allowed={session.value!.may_create}
            saveText={t('Create')}
            save={create}
            footer={() => <Check label={t('Do not start it yet')} value={startsStopped} onChange={setStartsStopped} />}
          />
        )}
      </Loaded>
    </>
  );
}
