// Event buses: their rules, a trial of these, the trace of an event, dead letters, replays and event types.
import { useState } from 'preact/hooks';
import { call, parseJSON, path, query } from '../lib/api';
import { count, indent } from '../lib/format';
import { t } from '../lib/language';
import { usePoll } from '../lib/poll';
import { go, link, parameter, setParameters } from '../lib/route';
import { Action, Badge, Card, Check, Code, Dialog, Input, Loaded, Notice, open } from '../parts/basics';
import { Tabs, Time, Title } from '../parts/basics';
import { Name, Table } from '../parts/table';

interface Bus {
  name: string;
  sources?: string[];
  rules: number;
  lag: number;
  dead_letters: number;
  problem?: string;
}

interface Rule {
  name: string;
  pattern: unknown;
  targets: Record<string, unknown>;
  disabled?: boolean;
  states?: Record<string, { backlog: number; retrying: number; problem?: string }>;
}

/** Step is a step of a trace, or a dead letter. */
interface Step {
  time: string;
  step?: string;
  rule?: string;
  target?: string;
  attempt?: number;
  message?: string;
  event?: { id: string };
}

interface Replay {
  name: string;
  from: string;
  to: string;
  rules: string[];
  remaining: number;
}

interface Trial {
  matches: { rule: string; events: Record<string, unknown> }[];
  failed_fields?: string[];
}

type OfBus = { bus: string };

const pretty = (value: unknown) => indent(JSON.stringify(value));
const sampleEvent = { specversion: '1.0', id: '1', source: '/shop', type: 'order.created', data: { total: 250 } };
const sampleRule = { pattern: { type: ['order.created'] }, targets: { copy: { topic: 'orders' } } };

function JSONInput(props: { id: string; label: string; value: string; onChange(value: string): void }) {
  return (
    <div class="input">
      <label for={props.id}>{props.label}</label>
      <textarea
        id={props.id}
        rows={10}
        spellcheck={false}
        value={props.value}
        onInput={(event) => props.onChange(event.currentTarget.value)}
      />
    </div>
  );
}

export function BusesPage() {
  const buses = usePoll<Bus[]>('/buses', 5000);
  return (
    <>
      <Title text={t('Event buses')}>
        <button onClick={() => open(<NewBus />)}>{t('New bus')}</button>
      </Title>
      <Loaded from={buses}>
        {(rows) => (
          <Card>
            <Table
              rows={rows}
              keyOf={(bus) => bus.name}
              empty={t('There is no event bus yet.')}
              columns={[
                { title: t('Name'), cell: ({ name }) => <Name text={name} href={link('buses', name)} /> },
                { title: t('Rules'), kind: 'number', cell: (bus) => count(bus.rules) },
                { title: t('Not routed yet'), kind: 'number', cell: (bus) => count(bus.lag) },
                { title: t('Dead letters'), kind: 'number', cell: (bus) => count(bus.dead_letters) },
                { title: t('Problem'), kind: 'wrap', cell: (bus) => bus.problem },
              ]}
            />
          </Card>
        )}
      </Loaded>
    </>
  );
}

function NewBus() {
  const [name, setName] = useState('');
  const [sources, setSources] = useState('');
  async function create() {
    const buses = await call<Bus[]>('GET', '/buses');
    if (buses.some((bus) => bus.name === name)) throw new Error(t('This name is taken.'));
    await call('PUT', path`/buses/${name}`, { sources: sources.split(/[\s,]+/).filter(Boolean) });
    go(link('buses', name));
  }
  return (
    <Dialog title={t('New bus')} action={t('Create')} onSubmit={create}>
      <Input label={t('Name')} value={name} onChange={setName} required />
      <Input label={t('Topics that feed it (optional)')} value={sources} onChange={setSources} />
    </Dialog>
  );
}

export function BusPage({ name, tab }: { name: string; tab: string }) {
  const status = usePoll<Bus>(path`/buses/${name}`, 5000);
  const tabs = [
    ['rules', t('Rules'), Rules],
    ['try', t('Try an event'), TryEvent],
    ['trace', t('Trace'), Trace],
    ['dlq', t('Dead letters'), DeadLetters],
    ['replays', t('Replays'), Replays],
    ['types', t('Event types'), Types],
  ] as const;
  const [current, , Tab] = tabs.find(([id]) => id === tab) ?? tabs[0];
  const remove = () => call('DELETE', path`/buses/${name}`).then(() => go(link('buses')));
  const confirm = (
    <Dialog title={t('Delete')} action={t('Delete')} danger mustType={name} onSubmit={remove}>
      <p>{t('Its rules, its sinks and its events are deleted too.')}</p>
    </Dialog>
  );

  return (
    <>
      <Title text={name} parent={[t('Event buses'), link('buses')]}>
        <button onClick={() => open(confirm)}>{t('Delete')}</button>
      </Title>
      <Loaded from={status}>
        {({ problem }) => (
          <>
            {problem && <Notice tone="bad">{problem}</Notice>}
            <Tabs label={name} current={current} tabs={tabs.map(([id, text]) => [id, text, link('buses', name, id)])} />
            <Tab bus={name} />
          </>
        )}
      </Loaded>
    </>
  );
}

function Rules({ bus }: OfBus) {
  const page = usePoll<{ rules: Rule[]; next?: string }>(
    path`/buses/${bus}/rules` + query({ after: parameter('after') || undefined }),
  );
  const edit = (rule: Rule) => (
    <button class="name" onClick={() => open(<RuleDialog bus={bus} rule={rule} />)}>
      {rule.name}
    </button>
  );
  const askToDelete = ({ name }: Rule) => {
    const remove = () => call('DELETE', path`/buses/${bus}/rules/${name}`);
    open(
      <Dialog title={name} action={t('Delete')} danger onSubmit={remove}>
        <p>{t('The events that wait for its targets are deleted too.')}</p>
      </Dialog>,
    );
  };

  return (
    <Card actions={<button onClick={() => open(<RuleDialog bus={bus} />)}>{t('New rule')}</button>} title={t('Rules')}>
      <Loaded from={page}>
        {({ rules, next }) => (
          <>
            <Table
              rows={rules}
              keyOf={(rule) => rule.name}
              empty={t('This bus has no rules yet.')}
              columns={[
                { title: t('Name'), width: '20%', cell: edit },
                { title: t('Pattern'), kind: 'wrap', cell: (rule) => JSON.stringify(rule.pattern) },
                {
                  title: t('Targets'),
                  width: '20%',
                  cell: (rule) =>
                    rule.disabled ? <Badge tone="quiet">{t('Disabled')}</Badge> : Object.keys(rule.targets).join(', '),
                },
                {
                  title: t('Action'),
                  width: '7rem',
                  cell: (rule) => <button onClick={() => askToDelete(rule)}>{t('Delete')}</button>,
                },
              ]}
            />
            {next && <button onClick={() => setParameters({ after: next })}>{t('More rules')}</button>}
          </>
        )}
      </Loaded>
    </Card>
  );
}

function RuleDialog({ bus, rule }: OfBus & { rule?: Rule }) {
  const [name, setName] = useState(rule?.name ?? '');
  const [text, setText] = useState(pretty(rule ? { ...rule, name: undefined } : sampleRule));
  const [event, setEvent] = useState(pretty(sampleEvent));
  const [trial, setTrial] = useState<Trial>();
  const states = usePoll<Rule>(rule && path`/buses/${bus}/rules/${rule.name}`, 2000).data?.states ?? {};
  const tryRule = async () =>
    setTrial(await call<Trial>('POST', path`/buses/${bus}/test`, { event: parseJSON(event), rule: parseJSON(text) }));
  const save = async () => call('PUT', path`/buses/${bus}/rules/${name}`, parseJSON(text));

  return (
    <Dialog title={rule?.name ?? t('New rule')} action={t('Save')} onSubmit={save}>
      {Object.entries(states).map(([target, { backlog, retrying, problem }]) => (
        <Notice key={target} tone={problem ? 'warn' : 'quiet'}>
          {t('{target}: {backlog} waiting, {retrying} to be retried.', { target, backlog, retrying })} {problem}
        </Notice>
      ))}
      {!rule && <Input label={t('Name')} value={name} onChange={setName} required />}
      <JSONInput id="rule" label={t('Pattern and targets')} value={text} onChange={setText} />
      <JSONInput id="sample" label={t('Sample event')} value={event} onChange={setEvent} />
      <Action onClick={tryRule}>{t('Try the rule')}</Action>
      {trial && <TrialResult trial={trial} />}
    </Dialog>
  );
}

function TrialResult({ trial }: { trial: Trial }) {
  if (trial.matches.length > 0) return <Code text={pretty(trial.matches)} />;
  return (
    <Notice tone="warn">
      {t('No rule matches.')} {trial.failed_fields?.join(', ')}
    </Notice>
  );
}

function TryEvent({ bus }: OfBus) {
  const [event, setEvent] = useState(pretty(sampleEvent));
  const [trial, setTrial] = useState<Trial>();
  const run = async () => setTrial(await call<Trial>('POST', path`/buses/${bus}/test`, { event: parseJSON(event) }));
  return (
    <Card>
      <div class="fields">
        <JSONInput id="event" label={t('Sample event')} value={event} onChange={setEvent} />
        <Action kind="primary" onClick={run}>
          {t('Show the matching rules')}
        </Action>
        {trial && <TrialResult trial={trial} />}
      </div>
    </Card>
  );
}

function Steps({ bus, address, empty }: OfBus & { address: string; empty: string }) {
  const steps = usePoll<Step[]>(address);
  const subject = ({ step, event }: Step) =>
    event ? <Name text={event.id} href={link('buses', bus, 'trace') + query({ id: event.id })} /> : step;
  return (
    <Loaded from={steps}>
      {(rows) => (
        <Card>
          <Table
            rows={rows}
            empty={empty}
            columns={[
              { title: t('Time'), width: '12rem', cell: (step) => <Time at={step.time} /> },
              { title: t('Event'), width: '16%', cell: subject },
              { title: t('Rule and target'), cell: (step) => [step.rule, step.target].filter(Boolean).join(' → ') },
              { title: t('Description'), kind: 'wrap', cell: (step) => step.message },
            ]}
          />
        </Card>
      )}
    </Loaded>
  );
}

function Trace({ bus }: OfBus) {
  const id = parameter('id');
  const [text, setText] = useState(id);
  function submit(event: Event) {
    event.preventDefault();
    setParameters({ id: text });
  }
  const address = path`/buses/${bus}/trace` + query({ id });
  return (
    <>
      <form class="toolbar messages" onSubmit={submit}>
        <Input label={t('Event id')} required value={text} onChange={setText} />
        <button class="primary">{t('Search')}</button>
      </form>
      {id && <Steps key={id} bus={bus} address={address} empty={t('The trace of the last day has no such event.')} />}
    </>
  );
}

function DeadLetters({ bus }: OfBus) {
  return <Steps bus={bus} address={path`/buses/${bus}/dlq`} empty={t('This bus has no dead letters.')} />;
}

function Replays({ bus }: OfBus) {
  const replays = usePoll<Replay[]>(path`/buses/${bus}/replays`, 2000);
  const remove = ({ name, remaining }: Replay) => (
    <Action done={t('Done.')} onClick={() => call('DELETE', path`/buses/${bus}/replays/${name}`)}>
      {remaining > 0 ? t('Cancel') : t('Delete')}
    </Action>
  );
  const start = <button onClick={() => open(<NewReplay bus={bus} />)}>{t('New replay')}</button>;
  return (
    <Card title={t('Replays')} actions={start}>
      <Loaded from={replays}>
        {(rows) => (
          <Table
            rows={rows}
            keyOf={(replay) => replay.name}
            empty={t('This bus has no replays.')}
            columns={[
              { title: t('Name'), cell: (replay) => replay.name },
              { title: t('Stored from'), cell: (replay) => <Time at={replay.from} /> },
              { title: t('Stored until'), cell: (replay) => <Time at={replay.to} /> },
              { title: t('Rules'), cell: (replay) => replay.rules.join(', ') },
              { title: t('Not routed yet'), kind: 'number', cell: (replay) => count(replay.remaining) },
              { title: t('Action'), width: '7rem', cell: remove },
            ]}
          />
        )}
      </Loaded>
    </Card>
  );
}

function NewReplay({ bus }: OfBus) {
  const [name, setName] = useState('');
  const [from, setFrom] = useState('');
  const [to, setTo] = useState('');
  const [rules, setRules] = useState('');
  const [ofDeadLetters, setOfDeadLetters] = useState(false);
  const start = () =>
    call('POST', path`/buses/${bus}/replays`, {
      name,
      from: new Date(from),
      to: to ? new Date(to) : undefined,
      rules: rules.split(/[\s,]+/).filter(Boolean),
      dead_letters: ofDeadLetters,
    });
  return (
    <Dialog title={t('New replay')} action={t('Send the events again')} onSubmit={start}>
      <Input label={t('Name')} value={name} onChange={setName} required />
      <Input label={t('Rules')} value={rules} onChange={setRules} required />
      <Input label={t('Stored from')} type="datetime-local" value={from} onChange={setFrom} required />
      <Input label={t('Stored until')} type="datetime-local" value={to} onChange={setTo} />
      <Check label={t('Only dead letters')} value={ofDeadLetters} onChange={setOfDeadLetters} />
    </Dialog>
  );
}

function Types({ bus }: OfBus) {
  const types = usePoll<{ type: string; subject: string; version: number }[]>(path`/buses/${bus}/types`);
  return (
    <Loaded from={types}>
      {(rows) => (
        <Card>
          <Table
            rows={rows}
            empty={t('No type of events has a schema.')}
            columns={[
              { title: t('Type'), cell: ({ type, subject }) => <Name text={type} href={link('schemas', subject)} /> },
              { title: t('Version'), kind: 'number', cell: (type) => type.version },
            ]}
          />
        </Card>
      )}
    </Loaded>
  );
}
