import { useEffect, useState } from 'preact/hooks';
import { call, path, query } from '../../lib/api';
import { splitList } from '../../lib/draft';
import { t } from '../../lib/language';
import { usePoll } from '../../lib/poll';
import { link, parameter, setParameters } from '../../lib/route';
import type { Config, Details, Header } from '../../lib/types';
import { Action, Badge, Card, Check, Dialog, Empty, Input, Loaded, Notice, open, tell, Time } from '../../parts/basics';
import { RecordContent } from '../../parts/record';
import { Name, Table } from '../../parts/table';

interface Letter {
  id: string;
  timestamp: string;
  replayed: boolean;
  discarded?: boolean;
  superseded?: boolean;
  topic?: string;
  partition?: number;
  offset?: number;
  stage?: string;
  error?: string;
}

interface Letters {
  topic: string;
  items: Letter[];
  next?: string;
}

/** perCall is the most dead letters that one call lists or replays. */
const perCall = 1000;
const maxInOneReplay = 100_000;

const isWaiting = (letter: Letter) => !letter.replayed && !letter.discarded;

/** useSuperseded returns the ids of the superseded letters of a page. The server reads topics for that, so it is asked rarely. */
function useSuperseded(queuePath: string, cursor: string, letters: Letter[]) {
  const [ids, setIDs] = useState<string[]>([]);
  const hasWaiting = letters.some(isWaiting);

  useEffect(() => {
    if (!hasWaiting) return;
    const left = new AbortController();
    const compare = () =>
      call<Letters>('GET', queuePath + query({ cursor, compare: 'true' }), undefined, { signal: left.signal }).then(
        ({ items }) => setIDs(items.filter((letter) => letter.superseded).map(({ id }) => id)),
        () => {}, // the poll of the list shows what is wrong
      );
    compare();
    const timer = setInterval(() => document.hidden || compare(), 30_000);
    return () => {
      clearInterval(timer);
      left.abort();
    };
  }, [queuePath, cursor, hasWaiting]);

  return letters.filter((letter) => isWaiting(letter) && ids.includes(letter.id)).map(({ id }) => id);
}

/** listWaiting returns dead letters that were neither replayed nor dismissed, until it has enough. It fails if there are none. */
async function listWaiting(queuePath: string, enough: number) {
  let cursor: string | undefined;
  const waiting: Letter[] = [];
  do {
    const page: Letters = await call('GET', queuePath + query({ cursor, limit: perCall }));
    waiting.push(...page.items.filter(isWaiting));
    cursor = page.next;
  } while (cursor && waiting.length < enough);

  if (!waiting.length) throw new Error(t('All dead letters were replayed before.'));
  return waiting;
}

/** onlyTopicOf returns the topic of a sink that reads just one. */
function onlyTopicOf(config: Config) {
  const topics = splitList(config.topics);
  return topics.length === 1 ? topics[0] : undefined;
}

function errorOf({ error }: Letter) {
  if (!error) return t('It is not known, since the dead letter has no context headers.');
  return error.length > 300 ? error.slice(0, 300) + '…' : error;
}

export function DeadLettersTab({ connector }: { connector: Details }) {
  const config = usePoll<Config>(path`/connectors/${connector.name}/config`);
  return (
    <Loaded from={config}>
      {(config) =>
        config['errors.deadletterqueue.topic.name'] ? (
          <Queue connector={connector} onlyTopic={onlyTopicOf(config)} />
        ) : (
          <Card>
            <Empty>
              <p>{t('This connector keeps no dead letters.')}</p>
              <a class="button" href={link('connectors', connector.name, 'config')}>
                {t('Change the configuration')}
              </a>
            </Empty>
          </Card>
        )
      }
    </Loaded>
  );
}

function Queue({ connector, onlyTopic }: { connector: Details; onlyTopic?: string }) {
  const queuePath = path`/api/v1/connectors/${connector.name}/dlq`;
  const cursor = parameter('cursor');
  const page = usePoll<Letters>(queuePath + query({ cursor }), 3000);
  const allowed = connector.rights.includes('alter');
  const items = page.data?.items ?? [];
  const superseded = useSuperseded(queuePath, cursor, items);
  const dismiss = (ids: string[]) => call('POST', queuePath + '/discard', { ids });
  const replay = (letters: Letter[]) =>
    open(<ReplayDialog queuePath={queuePath} letters={letters} onlyTopic={onlyTopic} />);

  const origin = ({ topic, partition, offset }: Letter) =>
    topic &&
    (offset === undefined ? (
      topic
    ) : (
      <Name
        text={`${topic} ${partition}:${offset}`}
        href={link('topics', topic) + query({ partition, from: offset, open: 1 })}
      />
    ));
  const buttons = (letter: Letter) => (
    <div class="actions">
      {letter.replayed && <Badge tone="good">{t('Replayed')}</Badge>}
      {letter.discarded && <Badge tone="quiet">{t('Dismissed')}</Badge>}
      {superseded.includes(letter.id) && <Badge tone="warn">{t('Superseded')}</Badge>}
      <button onClick={() => open(<LetterDialog queuePath={queuePath} letter={letter} />)}>{t('Show')}</button>
      <Action allowed={allowed} onClick={() => replay([letter])}>
        {t('Replay')}
      </Action>
    </div>
  );
  const skipReplayed = async () => setParameters({ cursor: (await listWaiting(queuePath, 1))[0].id });
  const actions = items.length > 0 && (
    <div class="actions">
      {!isWaiting(items[0]) && <Action onClick={skipReplayed}>{t('Go to the first that waits')}</Action>}
      {superseded.length > 0 && (
        <Action allowed={allowed} done={t('Done.')} onClick={() => dismiss(superseded)}>
          {t('Dismiss the superseded')}
        </Action>
      )}
      <Action allowed={allowed} onClick={async () => replay(await listWaiting(queuePath, maxInOneReplay))}>
        {t('Replay all')}
      </Action>
    </div>
  );

  return (
    <Loaded from={page}>
      {({ topic, items, next }) => (
        <Card title={topic} actions={actions}>
          <Table
            rows={items}
            keyOf={(letter) => letter.id}
            empty={t('No record has failed.')}
            columns={[
              { title: t('Time'), width: '12rem', cell: (letter) => <Time at={letter.timestamp} /> },
              { title: t('Origin'), width: '20%', cell: origin },
              { title: t('Error'), kind: 'wrap', cell: errorOf },
              { title: t('Action'), width: '17.5rem', kind: 'number', cell: buttons },
            ]}
          />
          {(cursor || next) && (
            <footer class="pager">
              <button disabled={!cursor} onClick={() => setParameters({ cursor: '' })}>
                {t('First')}
              </button>
              <button disabled={!next} onClick={() => setParameters({ cursor: next! })}>
                {t('Next')}
              </button>
            </footer>
          )}
        </Card>
      )}
    </Loaded>
  );
}

function LetterDialog({ queuePath, letter }: { queuePath: string; letter: Letter }) {
  const record = usePoll<{ key: unknown; value: unknown; headers: Header[] }>(queuePath + path`/records/${letter.id}`);
  return (
    <Dialog title={t('Dead letter {id}', { id: letter.id })}>
      {letter.error && <Notice tone="warn">{letter.error}</Notice>}
      <Loaded from={record}>
        {({ key, value, headers }) => (
          <RecordContent keyText={JSON.stringify(key)} valueText={JSON.stringify(value)} headers={headers} />
        )}
      </Loaded>
    </Dialog>
  );
}

interface Outcome {
  id: string;
  result: string;
  topic?: string;
  error?: string;
}

/**
 * ReplayDialog replays letters to where they came from. The server looks for the origin of those that don't say. The user may
 * name their topic, but one letter at a time unless the sink has only one: a record in the wrong topic reaches all its sinks.
 */
function ReplayDialog({ queuePath, letters, onlyTopic }: { queuePath: string; letters: Letter[]; onlyTopic?: string }) {
  const asksForTopic = letters.every((letter) => !letter.topic) && (letters.length === 1 || Boolean(onlyTopic));

  const [ids, setIDs] = useState(letters.map(({ id }) => id));
  const [force, setForce] = useState(false);
  const [refused, setRefused] = useState<Outcome[]>([]);
  const [topic, setTopic] = useState(asksForTopic ? (onlyTopic ?? '') : '');
  const again = !letters.some(isWaiting);
  const action = again ? t('Replay once more') : t('Replay');

  async function submit() {
    const left: Outcome[] = [];
    for (let done = 0; done < ids.length; done += perCall) {
      const request = { ids: ids.slice(done, done + perCall), topic, force, again };
      const { items } = await call<{ items: Outcome[] }>('POST', queuePath + '/replay', request);
      left.push(...items.filter(({ result }) => result !== 'replayed'));
      setIDs([...left.map(({ id }) => id), ...ids.slice(done + perCall)]); // so that it goes on here after an error
    }

    if (left.length < ids.length) tell(t('Replayed: {count}', { count: ids.length - left.length }));
    setRefused(left.slice(0, 100));
    return !left.length;
  }

  return (
    <Dialog title={t('Replay')} action={action} onSubmit={submit}>
      <p>
        {t('Dead letters: {count}. They are written to their topics again, where all readers get them.', {
          count: ids.length,
        })}
      </p>
      {asksForTopic && (
        <Input
          label={t('Topic')}
          hint={t(
            'Leave it empty to have the record looked for in the topics of the sink. A record in the wrong topic reaches all sinks of that topic.',
          )}
          value={topic}
          onChange={setTopic}
        />
      )}
      {refused.length > 0 && (
        <>
          <div class="preview" tabIndex={0}>
            <Table
              rows={refused}
              columns={[
                { title: t('Not replayed'), width: '8rem', cell: (outcome) => outcome.id },
                { title: t('Reason'), kind: 'wrap', cell: (outcome) => outcome.error ?? outcome.result },
              ]}
            />
          </div>
          <Check
            label={t('Force: replay them even if they replace a later record with the same key')}
            value={force}
            onChange={setForce}
          />
        </>
      )}
    </Dialog>
  );
}
