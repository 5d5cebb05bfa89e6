// The changes that users ask for, and their approval.
import { useState } from 'preact/hooks';
import { call, path, query, session } from '../lib/api';
import { moment } from '../lib/format';
import { t, type Text } from '../lib/language';
import { usePoll } from '../lib/poll';
import { parameter } from '../lib/route';
import {
  Action,
  Badge,
  Card,
  Check,
  Dialog,
  Filter,
  Input,
  Loaded,
  open,
  Pager,
  pageSize,
  Select,
  tell,
  Time,
  Title,
  type Tone,
} from '../parts/basics';
import { Table } from '../parts/table';

const states = {
  pending: ['Pending', 'warn'],
  approving: ['Approving', 'busy'],
  approved: ['Approved', 'good'],
  failed: ['Failed', 'bad'],
  rejected: ['Rejected', 'quiet'],
  withdrawn: ['Withdrawn', 'quiet'],
  expired: ['Expired', 'quiet'],
} satisfies Record<string, [Text, Tone]>;

interface Request {
  id: string;
  kind: 'topic' | 'partitions' | 'access' | 'offsets';
  topic?: string;
  group?: string;
  partitions?: number;
  operations?: string[];
  offsets?: { topic: string; partition: number; offset: number }[];
  reason: string;
  user: string;
  created: string;
  expires: string;
  state: keyof typeof states;
  decided_by?: string;
  comment?: string;
  error?: string;
  may_decide?: boolean;
}

/** summaryOf says all that an approval does. */
function summaryOf({ kind, topic, group, partitions = 0, operations = [], offsets = [] }: Request) {
  const texts: Record<Request['kind'], Text> = {
    topic: 'Create topic {name} with {partitions} partition(s)',
    partitions: 'Grow topic {name} to {partitions} partitions',
    access: group ? 'Allow {list} on group {name}' : 'Allow {list} on topic {name}',
    offsets: 'Reset group {name} to {list}',
  };
  const list = [...operations, ...offsets.map((o) => `${o.topic}:${o.partition}=${o.offset}`)].join(', ');
  return t(texts[kind], { name: group ?? topic ?? '', partitions, list });
}

export function RequestsPage() {
  const selection = query({ q: parameter('q'), offset: parameter('offset'), limit: pageSize });
  const page = usePoll<{ items: Request[]; total: number }>('/api/v1/requests' + selection, 5000);
  return (
    <>
      <Title text={t('Requests')}>
        <Action kind="primary" onClick={() => open(<NewRequest />)}>
          {t('New request')}
        </Action>
      </Title>
      <div class="toolbar">
        <Filter label={t('Filter requests')} />
      </div>
      <Loaded from={page}>
        {({ items, total }) => (
          <Card>
            <Table
              rows={items}
              keyOf={(r) => r.id}
              empty={t('There is no request that you have made or may decide.')}
              columns={[
                { title: t('Request'), kind: 'wrap', cell: summaryOf },
                { title: t('User'), width: '12%', cell: (r) => r.user },
                { title: t('Time'), width: '12.5rem', cell: (r) => <Time at={r.created} /> },
                {
                  title: t('State'),
                  width: '9rem',
                  cell: (r) => <Badge tone={states[r.state][1]}>{t(states[r.state][0])}</Badge>,
                },
                { title: t('Action'), width: '13rem', kind: 'number', cell: actionsOn },
              ]}
              detail={notesOn}
            />
            <Pager total={total} />
          </Card>
        )}
      </Loaded>
    </>
  );
}

const notesOn = (r: Request) => [
  <small>{`${t('Reason')}: ${r.reason}`}</small>,
  r.state === 'pending' && <small>{`${t('Expires')}: ${moment(r.expires)}`}</small>,
  r.decided_by && <small>{t('Decided by {name}', { name: r.decided_by }) + (r.comment ? `: ${r.comment}` : '')}</small>,
  r.error && <p class="cause sentence warn">{r.error}</p>,
];

type Verb = 'Approve' | 'Reject' | 'Withdraw';

function actionsOn(request: Request) {
  if (request.state !== 'pending') return null;
  const verbs: Verb[] = request.may_decide ? ['Approve', 'Reject'] : ['Withdraw'];
  return verbs.map((verb) => [
    ' ',
    <Action onClick={() => open(<Decide request={request} verb={verb} />)}>{t(verb)}</Action>,
  ]);
}

function Decide({ request, verb }: { request: Request; verb: Verb }) {
  const [comment, setComment] = useState('');
  const decide = () => call('POST', path`/api/v1/requests/${request.id}/${verb.toLowerCase()}`, { comment });
  return (
    <Dialog title={t('Request of {name}', { name: request.user })} action={t(verb)} onSubmit={decide}>
      <p>
        <strong>{summaryOf(request)}</strong>
      </p>
      <p>{`${t('Reason')}: ${request.reason}`}</p>
      {verb === 'Approve' && <p>{t('The change is made at once, with your permissions.')}</p>}
      <Input label={t('Comment')} value={comment} onChange={setComment} />
    </Dialog>
  );
}

interface Form {
  text: Text;
  kind: Request['kind'];
  resource: 'topic' | 'group';
  operations?: string[];
}

const forms: Record<string, Form> = {
  topic: { text: 'A new topic', kind: 'topic', resource: 'topic' },
  partitions: { text: 'More partitions', kind: 'partitions', resource: 'topic' },
  topicAccess: {
    text: 'Access to a topic',
    kind: 'access',
    resource: 'topic',
    operations: ['read', 'write', 'describe'],
  },
  groupAccess: { text: 'Access to a group', kind: 'access', resource: 'group', operations: ['read', 'describe'] },
  offsets: { text: 'A reset of offsets', kind: 'offsets', resource: 'group' },
};

const offsetsHint = 'Write each as topic:partition=offset, such as orders:0=1200 orders:1=980.';

function parseOffsets(text: string) {
  return text
    .split(/[\s,]+/)
    .filter(Boolean)
    .map((item) => {
      const match = item.match(/^(.+):(\d{1,9})=(\d{1,15})$/);
      if (!match) throw new Error(t(offsetsHint));
      return { topic: match[1], partition: Number(match[2]), offset: Number(match[3]) };
    });
}

/** AskFor is a button for a request about a topic or a group. A server without users has no requests. */
export function AskFor(props: { form: string; name: string }) {
  if (!session.value?.needs_login) return null;
  return <Action onClick={() => open(<NewRequest {...props} />)}>{t('New request')}</Action>;
}

function NewRequest(props: { form?: string; name?: string }) {
  const [form, setForm] = useState(props.form ?? 'topic');
  const [name, setName] = useState(props.name ?? '');
  const [partitions, setPartitions] = useState('1');
  const [checked, setChecked] = useState<Record<string, boolean>>({ read: true });
  const [offsets, setOffsets] = useState('');
  const [reason, setReason] = useState('');
  const { kind, resource, operations } = forms[form];
  const hasPartitions = kind === 'topic' || kind === 'partitions';

  async function submit() {
    await call('POST', '/api/v1/requests', {
      kind,
      reason,
      [resource]: name,
      partitions: hasPartitions ? Number(partitions) : undefined,
      operations: operations?.filter((operation) => checked[operation]),
      offsets: kind === 'offsets' ? parseOffsets(offsets) : undefined,
    });
    tell(t('The request waits for an approval.'));
  }

  return (
    <Dialog title={t('New request')} action={t('Submit')} onSubmit={submit}>
      <Select
        label={t('Kind')}
        value={form}
        options={Object.entries(forms).map(([id, { text }]) => [id, t(text)])}
        onChange={setForm}
      />
      <Input label={t(resource === 'topic' ? 'Topic' : 'Group')} required value={name} onChange={setName} />
      {hasPartitions && (
        <Input
          label={t(kind === 'topic' ? 'Partitions' : 'Partitions afterwards')}
          type="number"
          required
          value={partitions}
          onChange={setPartitions}
        />
      )}
      {operations?.map((operation) => (
        <Check
          label={operation}
          value={!!checked[operation]}
          onChange={(value) => setChecked({ ...checked, [operation]: value })}
        />
      ))}
      {kind === 'offsets' && (
        <Input label={t('Offsets')} hint={t(offsetsHint)} required value={offsets} onChange={setOffsets} />
      )}
      <Input label={t('Reason')} required value={reason} onChange={setReason} />
    </Dialog>
  );
}
