// The messages of a topic on the bundled broker: found by id, key or time, or listed while they are parked.
import { useState } from 'preact/hooks';
import { call, path, query } from '../lib/api';
import { bytes, count, indent, localTime } from '../lib/format';
import { t, type Text } from '../lib/language';
import { refresh, usePoll } from '../lib/poll';
import { route, setParameters } from '../lib/route';
import { Action, Badge, Card, Code, Dialog, Input, Loaded, Notice, open, Select, Time } from '../parts/basics';
import type { Tone } from '../parts/basics';
import { Table } from '../parts/table';

interface Message {
  topic: string;
  location: string;
  state: keyof typeof states;
  id: string;
  type: string;
  tag?: string;
  keys?: string[];
  group?: string;
  store_time: string;
  born_time: string;
  born_host?: string;
  deliver_at?: string;
  checks?: number;
  next_check?: string;
  drop_at?: string;
  trace_context?: string;
  properties?: Record<string, string>;
  body: string;
  base64?: boolean;
  bytes: number;
  cut?: boolean;
}

interface TraceEvent {
  time: string;
  event: string;
  group?: string;
  lane?: string;
  attempt?: number;
  client?: string;
  user?: string;
  address?: string;
}

interface Page {
  items: Message[];
  next?: string;
  unindexed?: number;
  trace?: TraceEvent[];
}

interface Details extends Message {
  traced: boolean;
  trace: TraceEvent[];
  trace_cut?: boolean;
}

const states = {
  published: ['good', 'Published'],
  delayed: ['busy', 'Delayed'],
  undecided: ['warn', 'Undecided'],
  abandoned: ['bad', 'Abandoned'],
} satisfies Record<string, [Tone, Text]>;

const State = ({ of }: { of: Message }) => <Badge tone={states[of.state][0]}>{t(states[of.state][1])}</Badge>;

const pathOf = (m: Message) => path`/api/v1/topics/${m.topic}/messages/${m.location}`;

export function Messages({ topic }: { topic: string }) {
  const { by = 'id', q, from, to, state, cursor } = route.value.parameters;
  const search = path`/api/v1/topics/${topic}/messages`;
  const address = {
    id: q && search + query({ id: q, cursor }),
    key: q && search + query({ key: q, from, to, cursor }),
    time: search + query({ from, to, cursor }),
    parked: '/api/v1/parked' + query({ topic, state, cursor }),
  }[by];

  return (
    <>
      <SearchForm />
      {address && <Results key={address} address={address} />}
    </>
  );
}

function SearchForm() {
  const given = route.value.parameters;
  const [by, setBy] = useState(given.by ?? 'id');
  const [text, setText] = useState(given.q ?? '');
  const [from, setFrom] = useState(localTime(given.from));
  const [to, setTo] = useState(localTime(given.to));
  const [state, setState] = useState(given.state ?? '');
  const hasText = by === 'id' || by === 'key';
  const hasTimes = by === 'key' || by === 'time';

  function submit(event: Event) {
    event.preventDefault();
    const time = (local: string) => (hasTimes && local ? new Date(local).toISOString() : '');
    const q = hasText ? text.trim() : '';
    setParameters({ by, q, from: time(from), to: time(to), state: by === 'parked' ? state : '', cursor: '' });
    refresh();
  }

  const ways: [string, string][] = [
    ['id', t('Message id')],
    ['key', t('Key')],
    ['time', t('Time')],
    ['parked', t('Waiting')],
  ];
  const parked: [string, string][] = [
    ['', t('All')],
    ['delayed', t('Delayed')],
    ['undecided', t('Undecided')],
    ['abandoned', t('Abandoned')],
  ];
  return (
    <form class="toolbar messages" onSubmit={submit}>
      <Select label={t('Find by')} value={by} options={ways} onChange={setBy} />
      {hasText && <Input label={by === 'id' ? t('Message id') : t('Key')} required value={text} onChange={setText} />}
      {hasTimes && <Input label={t('Stored from')} type="datetime-local" value={from} onChange={setFrom} />}
      {hasTimes && <Input label={t('Stored until')} type="datetime-local" value={to} onChange={setTo} />}
      {by === 'parked' && <Select label={t('State')} value={state} options={parked} onChange={setState} />}
      <button class="primary">{t('Search')}</button>
    </form>
  );
}

function Results({ address }: { address: string }) {
  const page = usePoll<Page>(address);
  const { cursor } = route.value.parameters;
  const show = (m: Message) => (
    <button class="name" title={m.id} onClick={() => open(<MessageDialog listed={m} />)}>
      {m.id}
    </button>
  );

  return (
    <Loaded from={page}>
      {({ items, next, unindexed, trace }) => (
        <>
          {unindexed && (
            <Notice tone="warn">
              {t('{count} records are not indexed yet. Search again later.', { count: count(unindexed) })}
            </Notice>
          )}
          <Card>
            <Table
              rows={items}
              keyOf={(m) => m.location}
              empty={t('No message was found.')}
              columns={[
                { title: t('Message id'), width: '21rem', cell: show },
                { title: t('State'), width: '8.5rem', cell: (m) => <State of={m} /> },
                { title: t('Stored'), width: '12.5rem', cell: (m) => <Time at={m.store_time} /> },
                { title: t('Tag'), width: '8%', cell: (m) => m.tag },
                { title: t('Keys'), width: '12%', cell: (m) => m.keys?.join(' ') ?? m.group },
                { title: t('Body'), kind: 'code', cell: (m) => m.body.slice(0, 300) },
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
          {trace && (
            <Card title={t('Trace')}>
              <Trace events={trace} />
            </Card>
          )}
        </>
      )}
    </Loaded>
  );
}

function Trace({ events }: { events: TraceEvent[] }) {
  const who = (e: TraceEvent) => [e.client, e.user, e.address].filter(Boolean).join(' · ');
  return (
    <Table
      rows={events}
      columns={[
        { title: t('Time'), width: '22%', cell: (e) => <Time at={e.time} /> },
        { title: t('Event'), width: '17%', cell: (e) => e.event },
        { title: t('Group, lane'), kind: 'wrap', cell: (e) => [e.group, e.lane].filter(Boolean).join(', ') },
        { title: t('Attempt'), width: '5.5rem', kind: 'number', cell: (e) => e.attempt },
        { title: t('Who'), width: '32%', kind: 'wrap', cell: who },
      ]}
    />
  );
}

function MessageDialog({ listed }: { listed: Message }) {
  const details = usePoll<Details>(pathOf(listed));
  return (
    <Dialog title={listed.id}>
      <Loaded from={details}>
        {(m) => (
          <>
            <p>
              <State of={m} /> {m.type} · {bytes(m.bytes)}
            </p>
            <Decisions on={m} />
            <Fields of={m} />
            {m.cut && <Notice tone="warn">{t('Only a part of this record is shown.')}</Notice>}
            <h3>{m.base64 ? `${t('Body')} (base64)` : t('Body')}</h3>
            <Code text={isJSON(m.body) ? indent(m.body) : m.body} />
            <h3>{t('Trace')}</h3>
            {m.trace_cut && <Notice tone="warn">{t('Only the newest events are shown.')}</Notice>}
            {!m.traced && <p>{t('Set rocketmq.trace=true on the topic to record who sends and receives.')}</p>}
            <Trace events={m.trace} />
          </>
        )}
      </Loaded>
    </Dialog>
  );
}

/** isJSON keeps indent away from other texts, whose spaces it would remove. */
function isJSON(text: string) {
  try {
    return typeof JSON.parse(text) === 'object';
  } catch {
    return false;
  }
}

function Fields({ of: m }: { of: Message }) {
  const time = (at?: string) => at && <Time at={at} />;
  const fields = [
    [t('Location'), m.location],
    [t('Tag'), m.tag],
    [t('Keys'), m.keys?.join(' ')],
    [t('Message group'), m.group],
    [t('Created'), time(m.born_time)],
    [t('Host'), m.born_host],
    [t('Stored'), time(m.store_time)],
    [t('Delivery time'), time(m.deliver_at)],
    [t('Checks'), m.checks],
    [t('Next check'), time(m.next_check)],
    [t('Dropped at'), time(m.drop_at)],
    [t('Trace context'), m.trace_context],
  ].filter(([, value]) => value);

  return (
    <Table
      rows={[...fields, ...Object.entries(m.properties ?? {})]}
      columns={[
        { title: t('Property'), width: '30%', cell: ([name]) => name },
        { title: t('Value'), kind: 'wrap', cell: ([, value]) => value },
      ]}
    />
  );
}

function Decisions({ on: m }: { on: Message }) {
  const button = (decision: string, text: Text, effect: Text) => (
    <Action
      onClick={() =>
        open(
          <Dialog title={m.id} action={t(text)} danger onSubmit={() => call('POST', `${pathOf(m)}/${decision}`)}>
            <p>{t(effect)}</p>
          </Dialog>,
        )
      }
    >
      {t(text)}
    </Action>
  );

  if (m.state === 'published') return null;
  const drops = 'The message is dropped for good.';
  return (
    <div class="actions">
      {m.state === 'delayed' && button('recall', 'Recall', drops)}
      {m.state !== 'delayed' && button('commit', 'Commit', 'The message is published. This cannot be undone.')}
      {m.state !== 'delayed' && button('rollback', 'Roll back', drops)}
    </div>
  );
}
