// The records of a topic. The server searches in steps, and this page asks for one after the other.
import { useEffect, useRef, useState } from 'preact/hooks';
import { call, messageOf, path } from '../lib/api';
import { bytes, count, localTime } from '../lib/format';
import { t } from '../lib/language';
import { route, setParameters } from '../lib/route';
import type { Header } from '../lib/types';
import { Card, Dialog, Input, Notice, open, Select, Time } from '../parts/basics';
import { RecordContent } from '../parts/record';
import { Table } from '../parts/table';

interface Found {
  partition: number;
  offset: number;
  time: string;
  key: string;
  value: string;
  headers: Header[];
  bytes: number;
  cut?: boolean;
}

interface Progress {
  records: Found[];
  scanned: number;
  left: number;
  cursor?: string;
}

const recordsAtOnce = 50;
const maxShown = 2000;
const beginning: Progress = { records: [], scanned: 0, left: 0 };

const searchStep = (topic: string, search: object, signal?: AbortSignal) =>
  call<Progress>('POST', path`/api/v1/topics/${topic}/search`, search, { signal });

export function Records({ topic, partitions }: { topic: string; partitions: number }) {
  const { q = '', from = '', partition = '' } = route.value.parameters;
  const [progress, setProgress] = useState(beginning);
  const [error, setError] = useState('');
  const [running, setRunning] = useState<AbortController>();
  const last = useRef<AbortController>(undefined);

  async function search(now: Progress) {
    last.current?.abort();
    const controller = (last.current = new AbortController());
    const request = { text: q, from, partition: partition ? Number(partition) : undefined, limit: recordsAtOnce };
    const wanted = now.records.length + recordsAtOnce;
    setRunning(controller);
    setProgress(now);
    setError('');

    try {
      do {
        const step = await searchStep(topic, { ...request, cursor: now.cursor }, controller.signal);
        const records = [...now.records, ...step.records];
        now = { ...step, records, scanned: now.scanned + step.scanned };
        setProgress({ ...now, records: records.slice(-maxShown) });
      } while (now.cursor && now.records.length < wanted);
    } catch (error) {
      if (!controller.signal.aborted) setError(messageOf(error));
    }
    setRunning((current) => (current === controller ? undefined : current));
  }

  const [searches, setSearches] = useState(0);
  useEffect(() => {
    search(beginning);
    return () => last.current?.abort();
  }, [q, from, partition, searches]);

  // A link to one record has the parameter open.
  useEffect(() => {
    if (!route.value.parameters.open || !progress.records.length) return;
    setParameters({ open: '' });
    if (String(progress.records[0].offset) === from) show(progress.records[0]);
  }, [progress]);

  const show = (record: Found) => open(<RecordDialog topic={topic} listed={record} />);
  const { records, scanned, left, cursor } = progress;
  const total = scanned + left;

  return (
    <>
      <SearchForm partitions={partitions} onSearch={() => setSearches(searches + 1)} />
      {error && <Notice tone="bad">{error}</Notice>}
      <Card>
        <div class="scan">
          <progress value={total ? scanned / total : Number(!running)} aria-label={t('Search')} />
          <span role="status">
            {t('Scanned {scanned} of {total}. Found: {found}.', {
              scanned: count(scanned),
              total: count(total),
              found: count(records.length),
            })}{' '}
            {!running && cursor && t('The topic was not scanned to its end.')}
          </span>
          {(running || cursor) && (
            <button onClick={() => (running ? running.abort() : search(progress))}>
              {running ? t('Stop') : t('Continue')}
            </button>
          )}
        </div>
        <Table
          rows={records}
          keyOf={(r) => `${r.partition}:${r.offset}`}
          empty={running ? t('Loading…') : t('No record was found.')}
          columns={[
            {
              title: `${t('Partition')}:${t('Offset')}`,
              width: '9.5rem',
              cell: (r) => (
                <button class="name" onClick={() => show(r)}>
                  {r.partition}:{JSON.stringify(r.offset)}
                </button>
              ),
            },
            { title: t('Time'), width: '12.5rem', cell: (r) => <Time at={r.time} /> },
            { title: t('Key'), width: '16%', kind: 'code', cell: (r) => r.key.slice(0, 300) },
            { title: t('Value'), kind: 'code', cell: (r) => around(r.value, q) },
          ]}
        />
      </Card>
    </>
  );
}

/** around returns a part of a value that has the text that was searched. */
function around(value: string, text: string) {
  const at = text ? value.toLowerCase().indexOf(text.toLowerCase()) : -1;
  if (at < 0) return value.slice(0, 300);
  const start = Math.max(at - 24, 0);
  return (
    <>
      {(start ? '…' : '') + value.slice(start, at)}
      <mark>{value.slice(at, at + text.length)}</mark>
      {value.slice(at + text.length, at + 300)}
    </>
  );
}

function SearchForm({ partitions, onSearch }: { partitions: number; onSearch(): void }) {
  const given = route.value.parameters;
  const firstMode =
    !given.from || given.from === 'earliest' ? (given.from ?? '') : /^\d+$/.test(given.from) ? 'offset' : 'time';
  const [text, setText] = useState(given.q ?? '');
  const [partition, setPartition] = useState(given.partition ?? '');
  const [mode, setMode] = useState(firstMode);
  const [offset, setOffset] = useState(firstMode === 'offset' ? given.from : '');
  const [time, setTime] = useState(firstMode === 'time' ? localTime(given.from) : '');

  function submit(event: Event) {
    event.preventDefault();
    const from = mode === 'time' ? new Date(time).toISOString() : mode === 'offset' ? offset : mode;
    setParameters({ q: text, from, partition });
    onSearch();
  }

  const modes: [string, string][] = [
    ['', t('The newest, backwards')],
    ['earliest', t('The beginning')],
    ['offset', t('An offset')],
    ['time', t('A time')],
  ];
  return (
    <form class="toolbar search" onSubmit={submit}>
      <Input label={t('Text in the key, the value or a header')} value={text} onChange={setText} />
      <Select label={t('Begin at')} value={mode} options={modes} onChange={setMode} />
      {mode === 'offset' && <Input label={t('Offset')} type="number" required value={offset} onChange={setOffset} />}
      {mode === 'time' && (
        <Input label={t('Local time')} type="datetime-local" required value={time} onChange={setTime} />
      )}
      {partitions > 1 && <Input label={t('Partition')} type="number" value={partition} onChange={setPartition} />}
      <button class="primary">{t('Search')}</button>
    </form>
  );
}

function RecordDialog({ topic, listed }: { topic: string; listed: Found }) {
  const [record, setRecord] = useState(listed);
  const offset = JSON.stringify(listed.offset);
  useEffect(() => {
    if (!listed.cut) return;
    searchStep(topic, { partition: listed.partition, from: offset, limit: 1 }).then(
      ({ records: [whole] }) => JSON.stringify(whole?.offset) === offset && setRecord(whole),
      () => {}, // the notice stays
    );
  }, []);

  return (
    <Dialog title={`${topic} ${record.partition}:${offset}`}>
      <p>
        <Time at={record.time} /> · {bytes(record.bytes)}
      </p>
      {record.cut && <Notice tone="warn">{t('Only a part of this record is shown.')}</Notice>}
      <RecordContent keyText={record.key} valueText={record.value} headers={record.headers} />
    </Dialog>
  );
}
