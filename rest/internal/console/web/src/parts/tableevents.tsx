import { query } from '../lib/api';
import { t, type Text } from '../lib/language';
import type { TableEvent } from '../lib/pipeline';
import { usePoll } from '../lib/poll';
import { link } from '../lib/route';
import type { Page } from '../lib/types';
import { Badge, Loaded, Time, type Tone } from './basics';
import { type Column, Name, Table } from './table';

const looks: Record<TableEvent['kind'], [Text, Tone]> = {
  failed: ['Failed', 'bad'],
  paused: ['Paused', 'warn'],
  resyncing: ['Resync began', 'busy'],
  resynced: ['Resynced', 'good'],
  streaming: ['Streaming again', 'good'],
  dropped: ['Dropped', 'quiet'],
};

const maxShown = 20;

/** TableEvents shows what has happened lately to the tables of all pipelines. */
export function TableEvents() {
  const events = usePoll<Page<TableEvent>>('/api/v1/table-events' + query({ limit: maxShown }), 2000);

  const columns: Column<TableEvent>[] = [
    { title: t('Time'), width: '12.5rem', cell: (e) => <Time at={e.at} /> },
    {
      title: t('Pipeline'),
      width: '18%',
      cell: (e) => <Name text={e.pipeline} href={link('pipelines', e.pipeline)} />,
    },
    {
      title: t('Table'),
      kind: 'wrap',
      cell: (e) => (
        <>
          <bdi>{e.table}</bdi> <small class="inline">→ {e.target}</small>
        </>
      ),
    },
    {
      title: t('Event'),
      width: '11.5rem',
      cell: ({ kind }) => <Badge tone={looks[kind][1]}>{t(looks[kind][0])}</Badge>,
    },
  ];

  return (
    <Loaded from={events}>
      {({ items }) => (
        <Table
          rows={items}
          empty={t('No table has been paused, has failed or has been resynced.')}
          columns={columns}
          detail={({ cause }) => cause && <p class="cause sentence quiet">{cause}</p>}
        />
      )}
    </Loaded>
  );
}
