import { query } from '../lib/api';
import { bytes, count } from '../lib/format';
import { t } from '../lib/language';
import { usePoll } from '../lib/poll';
import { link } from '../lib/route';
import type { Page } from '../lib/types';
import { Badge, Card, Loaded, Time, Title, Warnings } from '../parts/basics';
import { Name, Table } from '../parts/table';

interface Worker {
  id: string;
  leader: boolean;
  connectors: number;
  tasks: number;
  node?: { version: string; started: string; memory_bytes: number };
  problem?: string;
}

function stateOf({ node, leader }: Worker) {
  if (!node) return <Badge tone="bad">{t('No response')}</Badge>;
  return <Badge tone="good">{leader ? t('Leader') : t('Member')}</Badge>;
}

export function WorkersPage() {
  const workers = usePoll<Page<Worker>>('/api/v1/workers', 5000);
  const problems = workers.data?.items.flatMap(({ id, problem }) => (problem ? `${id}: ${problem}` : [])) ?? [];

  return (
    <>
      <Title text={t('Workers')} />
      <Warnings of={[...(workers.data?.warnings ?? []), ...problems]} />
      <Loaded from={workers}>
        {({ items }) => (
          <Card>
            <Table
              rows={items}
              keyOf={(worker) => worker.id}
              columns={[
                {
                  title: t('Worker'),
                  cell: ({ id }) => <Name text={id} href={link('connectors') + query({ worker: id })} />,
                },
                { title: t('State'), width: '8rem', cell: stateOf },
                { title: t('Version'), cell: ({ node }) => node?.version },
                { title: t('Started'), width: '12.5rem', cell: ({ node }) => node && <Time at={node.started} /> },
                { title: t('Connectors'), width: '7.5rem', kind: 'number', cell: (worker) => count(worker.connectors) },
                { title: t('Tasks'), width: '5rem', kind: 'number', cell: (worker) => count(worker.tasks) },
                {
                  title: t('Memory, without plugins'),
                  width: '12.5rem',
                  kind: 'number',
                  cell: ({ node }) => node && bytes(node.memory_bytes),
                },
              ]}
            />
          </Card>
        )}
      </Loaded>
    </>
  );
}
