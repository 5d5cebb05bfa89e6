import { useState } from 'preact/hooks';
import { call, mayOnCluster, path, query, session } from '../lib/api';
import { splitList } from '../lib/draft';
import { t } from '../lib/language';
import { usePoll } from '../lib/poll';
import { parameter } from '../lib/route';
import type { Page, Summary } from '../lib/types';
import {
  Action,
  Badge,
  Card,
  Check,
  Dialog,
  Filter,
  Input,
  Loaded,
  Notice,
  open,
  Pager,
  pageSize,
  Select,
  Title,
  Warnings,
} from '../parts/basics';
import { Table } from '../parts/table';

interface User {
  name: string;
  super?: boolean;
  disabled?: boolean;
  roles?: string[];
}

interface Rule {
  subject: string;
  deny?: boolean;
  op: string;
  type: string;
  name: string;
  prefix?: boolean;
  from: string;
}

const usersPath = '/api/v1/access/users';
const rulesPath = '/api/v1/access/rules';
const userPath = (user: User) => usersPath + path`/${user.name}`;

/** operations has those that make sense for each type of resources. */
const operations: Record<string, string[]> = {
  topic: ['read', 'write', 'create', 'delete', 'alter', 'describe', 'describe-configs', 'alter-configs'],
  connector: ['describe', 'alter', 'create', 'delete', 'describe-configs', 'alter-configs'],
  group: ['read', 'delete', 'describe', 'describe-configs', 'alter-configs'],
  cluster: ['describe', 'alter', 'create', 'describe-configs', 'alter-configs', 'cluster-action', 'idempotent-write'],
  'transactional-id': ['write', 'describe'],
  plugin: ['describe'],
  secret: ['read'],
  bus: ['describe', 'write', 'read', 'alter', 'create', 'delete', 'alter-configs'],
};

export function SecurityPage() {
  const users = usePoll<User[]>(usersPath, 10000);
  const rules = usePoll<Rule[]>(rulesPath, 10000);
  const findings = usePoll<string[]>('/api/v1/access/lint', 10000);
  const button = (text: string, dialog: preact.VNode, kind?: 'danger') => (
    <Action kind={kind} allowed={mayOnCluster('alter')} onClick={() => open(dialog)}>
      {text}
    </Action>
  );

  if (!session.value!.needs_login) {
    return (
      <>
        <Title text={t('Security')} />
        <Notice tone="warn">
          <p>
            {t(
              'This server has no users, so everybody who reaches it may do everything. Create the first user on its machine:',
            )}
          </p>
          <code>penstock user create admin --super</code>
        </Notice>
      </>
    );
  }

  const matches = (item: object) => Object.values(item).join(' ').toLowerCase().includes(parameter('q').toLowerCase());
  const offset = Number(parameter('offset'));
  const userButtons = (user: User) => (
    <div class="actions">
      {button(t('Change'), <EditUser user={user} />)}
      {button(
        t('Delete'),
        <Dialog
          title={t('Delete {name}', user as { name: string })}
          action={t('Delete')}
          danger
          mustType={user.name}
          onSubmit={() => call('DELETE', userPath(user))}
        >
          <p>{t('Its connections end at once. The ACLs that name it stay.')}</p>
          <OwnedConnectors user={user.name} />
        </Dialog>,
        'danger',
      )}
    </div>
  );
  const removeButton = (rule: Rule) =>
    button(
      t('Remove'),
      <Dialog
        title={t('Remove the ACL')}
        action={t('Remove')}
        danger
        onSubmit={() => call('PATCH', rulesPath, { remove: [rule] })}
      >
        <p>{[rule.deny ? t('Deny') : t('Allow'), rule.subject, rule.op, resourceOf(rule)].join(' · ')}</p>
      </Dialog>,
      'danger',
    );

  return (
    <>
      <Title text={t('Security')}>
        <Filter label={t('Filter')} />
        <button onClick={() => open(<TestAccess />)}>{t('Test a permission')}</button>
      </Title>
      <Warnings of={findings.data?.slice(0, 5)} />
      <Card title={t('Users')} actions={button(t('New user'), <EditUser />)}>
        <Loaded from={users}>
          {(all) => (
            <Table
              rows={all.filter(matches)}
              keyOf={(user) => user.name}
              empty={t('Nothing matches.')}
              columns={[
                { title: t('Name'), cell: (user) => user.name },
                {
                  title: t('Roles'),
                  cell: (user) => (user.super ? <strong>{t('Super user')}</strong> : user.roles?.join(', ')),
                },
                {
                  title: t('State'),
                  width: '8rem',
                  cell: (user) => (
                    <Badge tone={user.disabled ? 'quiet' : 'good'}>
                      {user.disabled ? t('Disabled') : t('Enabled')}
                    </Badge>
                  ),
                },
                { title: t('Action'), width: '12rem', kind: 'number', cell: userButtons },
              ]}
            />
          )}
        </Loaded>
      </Card>
      <Card title={t('ACLs')} actions={button(t('New ACL'), <NewRule />)}>
        <Loaded from={rules}>
          {(all) => (
            <>
              <Table
                rows={all.filter(matches).slice(offset, offset + pageSize)}
                keyOf={(rule) => JSON.stringify(rule)}
                empty={
                  all.length ? t('Nothing matches.') : t('There are no ACLs, so only super users may do something.')
                }
                columns={[
                  {
                    title: t('Effect'),
                    width: '7rem',
                    cell: (rule) => (
                      <Badge tone={rule.deny ? 'bad' : 'good'}>{rule.deny ? t('Deny') : t('Allow')}</Badge>
                    ),
                  },
                  { title: t('Who'), cell: (rule) => rule.subject },
                  { title: t('Operation'), width: '10rem', cell: (rule) => rule.op },
                  { title: t('Resource'), cell: resourceOf },
                  { title: t('From'), width: '10rem', cell: (rule) => rule.from },
                  { title: t('Action'), width: '7rem', kind: 'number', cell: removeButton },
                ]}
              />
              <Pager total={all.filter(matches).length} />
            </>
          )}
        </Loaded>
      </Card>
    </>
  );
}

const resourceOf = (rule: Rule) => `${rule.type}:${rule.name}${rule.prefix ? '*' : ''}`;

function OwnedConnectors({ user }: { user: string }) {
  const owned = usePoll<Page<Summary>>('/api/v1/connectors' + query({ owner: user })).data?.items ?? [];
  if (!owned.length) return null;

  const names = owned.map(({ name }) => name).join(', ');
  return (
    <Notice tone="warn">
      {t('It owns these connectors, which lose the permissions of its roles: {names}', { names })}
    </Notice>
  );
}

/** EditUser changes a user, or creates one. */
function EditUser({ user }: { user?: User }) {
  const [name, setName] = useState(user?.name ?? '');
  const [password, setPassword] = useState('');
  const [roleList, setRoleList] = useState(user?.roles?.join(', ') ?? '');
  const [isSuper, setSuper] = useState(Boolean(user?.super));
  const [isDisabled, setDisabled] = useState(Boolean(user?.disabled));

  function save() {
    const roles = splitList(roleList);
    if (!user) return call('POST', usersPath, { name, password: password || undefined, super: isSuper, roles });

    // Somebody may have changed the user since the dialog was opened, so only what was edited here is sent.
    const ifEdited = (now: boolean, before = false) => (now === before ? undefined : now);
    return call('PATCH', userPath(user), {
      password: password || undefined,
      super: ifEdited(isSuper, user.super),
      disabled: ifEdited(isDisabled, user.disabled),
      add_roles: roles.filter((role) => !user.roles?.includes(role)),
      remove_roles: user.roles?.filter((role) => !roles.includes(role)),
    });
  }

  return (
    <Dialog title={user?.name ?? t('New user')} action={user ? t('Save') : t('Create')} onSubmit={save}>
      {!user && <Input label={t('Name')} required value={name} onChange={setName} />}
      <Input
        label={t('Password')}
        hint={user ? t('Leave it empty to keep it.') : t('Leave it empty for a user with a certificate or a token.')}
        type="password"
        autocomplete="new-password"
        value={password}
        onChange={setPassword}
      />
      <Input label={t('Roles')} hint={t('With commas between them.')} value={roleList} onChange={setRoleList} />
      <Check label={t('Super user')} value={isSuper} onChange={setSuper} />
      {user && <Check label={t('Disabled')} value={isDisabled} onChange={setDisabled} />}
    </Dialog>
  );
}

interface Right {
  type: string;
  name: string;
  op: string;
}

const firstRight: Right = { type: 'topic', name: '', op: 'read' };

function RightFields({
  right,
  isForRule,
  onChange,
}: {
  right: Right;
  isForRule?: boolean;
  onChange(right: Right): void;
}) {
  const optionsOf = (values: string[]) => values.map((value): [string, string] => [value, value]);
  const setType = (type: string) =>
    onChange({ type, op: operations[type][0], name: type === 'cluster' ? 'kafka-cluster' : '' });
  return (
    <>
      <Select
        label={t('Resource')}
        value={right.type}
        options={optionsOf(Object.keys(operations))}
        onChange={setType}
      />
      {right.type !== 'cluster' && (
        <Input
          label={t('Name')}
          hint={isForRule ? t('A * at its end stands for any rest.') : undefined}
          required
          value={right.name}
          onChange={(name) => onChange({ ...right, name })}
        />
      )}
      <Select
        label={t('Operation')}
        value={right.op}
        options={optionsOf([...operations[right.type], ...(isForRule ? ['all'] : [])])}
        onChange={(op) => onChange({ ...right, op })}
      />
    </>
  );
}

function NewRule() {
  const [subject, setSubject] = useState('User:');
  const [right, setRight] = useState(firstRight);
  const [from, setFrom] = useState('*');
  const [deny, setDeny] = useState(false);

  function create() {
    const prefix = right.name !== '*' && right.name.endsWith('*');
    const rule: Rule = { ...right, name: prefix ? right.name.slice(0, -1) : right.name, prefix, subject, from, deny };
    return call('PATCH', rulesPath, { add: [rule] });
  }

  return (
    <Dialog title={t('New ACL')} action={t('Create')} onSubmit={create}>
      <Input
        label={t('Who')}
        hint="User:alice, Role:operators, Connector:shop, User:*"
        required
        value={subject}
        onChange={setSubject}
      />
      <RightFields right={right} isForRule onChange={setRight} />
      <Input label={t('From')} hint="*, 10.0.0.7, 10.0.0.0/8" required value={from} onChange={setFrom} />
      <Check label={t('Deny it, whatever other ACLs allow')} value={deny} onChange={setDeny} />
    </Dialog>
  );
}

function TestAccess() {
  const [user, setUser] = useState('');
  const [right, setRight] = useState(firstRight);
  const [decision, setDecision] = useState<{ question: string; allowed: boolean; reason: string }>();
  const question = { user, ...right };

  async function test() {
    setDecision({
      ...(await call<{ allowed: boolean; reason: string }>('POST', '/api/v1/access/test', question)),
      question: JSON.stringify(question),
    });
    return false;
  }

  return (
    <Dialog title={t('Test a permission')} action={t('Test')} onSubmit={test}>
      <Input label={t('User')} required value={user} onChange={setUser} />
      <RightFields right={right} onChange={setRight} />
      {decision?.question === JSON.stringify(question) && (
        <Notice tone={decision.allowed ? 'good' : 'warn'}>
          <strong>{decision.allowed ? t('Allowed') : t('Denied')}</strong> {decision.reason}
        </Notice>
      )}
    </Dialog>
  );
}
