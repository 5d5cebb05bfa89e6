import { useState } from 'preact/hooks';
import { call, mayOnCluster, path, query } from '../lib/api';
import { count } from '../lib/format';
import { t } from '../lib/language';
import { usePoll } from '../lib/poll';
import { go, link, route } from '../lib/route';
import type { Page } from '../lib/types';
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
  Title,
  Warnings,
} from '../parts/basics';
import { Name, Table } from '../parts/table';

export interface Topic {
  name: string;
  internal?: boolean;
  partitions: number;
  offsets: number;
}

export function TopicsPage() {
  const { q, offset } = route.value.parameters;
  const topics = usePoll<Page<Topic>>('/api/v1/topics' + query({ q, offset }), 10000);

  return (
    <>
      <Title text={t('Topics')}>
        <Action allowed={mayOnCluster('alter')} onClick={() => open(<NewTopic />)}>
          {t('New topic')}
        </Action>
      </Title>
      <div class="toolbar">
        <Filter label={t('Filter by name')} />
      </div>
      <Warnings of={topics.data?.warnings} />
      <Loaded from={topics}>
        {({ items, total }) => (
          <Card>
            <Table
              rows={items}
              keyOf={(topic) => topic.name}
              empty={q ? t('Nothing matches.') : t('There are no topics that you may see.')}
              columns={[
                { title: t('Name'), cell: ({ name }) => <Name text={name} href={link('topics', name)} /> },
                {
                  title: t('Kind'),
                  width: '8rem',
                  cell: (topic) => topic.internal && <Badge tone="quiet">{t('Internal')}</Badge>,
                },
                { title: t('Partitions'), width: '8rem', kind: 'number', cell: (topic) => count(topic.partitions) },
                { title: t('Records, at most'), width: '12rem', kind: 'number', cell: (topic) => count(topic.offsets) },
              ]}
            />
            <Pager total={total} />
          </Card>
        )}
      </Loaded>
    </>
  );
}

function NewTopic() {
  const [name, setName] = useState('');
  const [partitions, setPartitions] = useState('1');
  const [isCompacted, setCompacted] = useState(false);

  async function create() {
    const settings = isCompacted ? { 'cleanup.policy': 'compact' } : {};
    await call('POST', path`/api/v1/topics/${name}`, { partitions: Number(partitions), settings });
    go(link('topics', name));
  }

  return (
    <Dialog title={t('New topic')} action={t('Create')} onSubmit={create}>
      <Input label={t('Name')} required value={name} onChange={setName} />
      <Input label={t('Partitions')} type="number" required value={partitions} onChange={setPartitions} />
      <Check label={t('Keep only the last record of each key')} value={isCompacted} onChange={setCompacted} />
    </Dialog>
  );
}
