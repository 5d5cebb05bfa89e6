import { call, path, query } from '../lib/api';
import { count } from '../lib/format';
import { t } from '../lib/language';
import { usePoll } from '../lib/poll';
import { go, link, route } from '../lib/route';
import type { Page } from '../lib/types';
import {
  Action,
  Badge,
  Card,
  Dialog,
  Figure,
  Filter,
  Loaded,
  open,
  Pager,
  tell,
  Title,
  Warnings,
} from '../parts/basics';
import { MoveDialog } from '../parts/move';
import { Name, Table } from '../parts/table';
import { AskFor } from './requests';

interface Group {
  name: string;
  share?: boolean;
  state: string;
  members: number;
  lag: number;
  partitions: { topic: string; partition: number; committed: number; end: number; lag: number; client?: string }[];
}

const GroupState = ({ state }: { state: string }) => (
  <Badge tone={state === 'Stable' ? 'good' : state === 'Empty' ? 'quiet' : 'busy'}>{state}</Badge>
);

export function GroupsPage() {
  const { q, offset } = route.value.parameters;
  const groups = usePoll<Page<Group>>('/api/v1/groups' + query({ q, offset }), 5000);

  return (
    <>
      <Title text={t('Groups')} />
      <div class="toolbar">
        <Filter label={t('Filter by name')} />
      </div>
      <Warnings of={groups.data?.warnings} />
      <Loaded from={groups}>
        {({ items, total }) => (
          <Card>
            <Table
              rows={items}
              keyOf={(group) => group.name}
              empty={q ? t('Nothing matches.') : t('There are no consumer groups that you may see. Each sink has one.')}
              columns={[
                { title: t('Name'), cell: ({ name }) => <Name text={name} href={link('groups', name)} /> },
                { title: t('Type'), width: '8rem', cell: (group) => (group.share ? 'share' : 'consumer') },
                { title: t('State'), width: '13rem', cell: (group) => <GroupState state={group.state} /> },
                { title: t('Members'), width: '8rem', kind: 'number', cell: (group) => count(group.members) },
                { title: t('Lag'), width: '10rem', kind: 'number', cell: (group) => count(group.lag) },
              ]}
            />
            <Pager total={total} />
          </Card>
        )}
      </Loaded>
    </>
  );
}

export function GroupPage({ name }: { name: string }) {
  const groupPath = path`/api/v1/groups/${name}`;
  const details = usePoll<Group>(groupPath, 3000);

  async function move(to: string, isDryRun: boolean) {
    type Move = { topic: string; partition: number; old: number; new: number };
    return (
      <Table
        rows={await call<Move[]>('PATCH', groupPath + '/offsets', { to, dry_run: isDryRun })}
        columns={[
          { title: t('Topic'), width: '40%', cell: (move) => move.topic },
          { title: t('Partition'), kind: 'number', cell: (move) => move.partition },
          { title: t('Now'), kind: 'number', cell: (move) => count(move.old) },
          { title: t('Afterwards'), kind: 'number', cell: (move) => count(move.new) },
        ]}
      />
    );
  }

  async function remove() {
    await call('DELETE', groupPath);
    tell(t('{name} was deleted.', { name }));
    go(link('groups'));
    return false; // the dialog goes with the page
  }

  const askToMove = () => open(<MoveDialog text={t('The group must have no members.')} move={move} />);
  const askToDelete = () =>
    open(
      <Dialog title={t('Delete {name}', { name })} action={t('Delete')} danger mustType={name} onSubmit={remove}>
        <p>{t('Its offsets are deleted. Its consumers will start over.')}</p>
        {details.data?.share && <p>{t('Its dead letters are deleted, too.')}</p>}
      </Dialog>,
    );

  return (
    <>
      <Title
        text={name}
        parent={[t('Groups'), link('groups')]}
        badge={details.data && <GroupState state={details.data.state} />}
      >
        <Action onClick={askToMove}>{t('Move the offsets')}</Action>
        <AskFor form="offsets" name={name} />
        <Action kind="danger" onClick={askToDelete}>
          {t('Delete')}
        </Action>
      </Title>
      <Loaded from={details}>
        {(group) => (
          <>
            <div class="figures">
              <Figure label={t('Members')} value={count(group.members)} />
              <Figure label={t('Lag, records')} value={count(group.lag)} />
            </div>
            <Card>
              <Table
                rows={group.partitions}
                empty={t('It has stored no offsets yet.')}
                columns={[
                  { title: t('Topic'), cell: ({ topic }) => <Name text={topic} href={link('topics', topic)} /> },
                  { title: t('Client'), cell: (p) => p.client },
                  { title: t('Partition'), width: '6rem', kind: 'number', cell: (p) => p.partition },
                  { title: t('Committed'), width: '9rem', kind: 'number', cell: (p) => count(p.committed) },
                  { title: t('Next offset'), width: '9rem', kind: 'number', cell: (p) => count(p.end) },
                  { title: t('Lag'), width: '9rem', kind: 'number', cell: (p) => count(p.lag) },
                ]}
              />
            </Card>
          </>
        )}
      </Loaded>
    </>
  );
}
