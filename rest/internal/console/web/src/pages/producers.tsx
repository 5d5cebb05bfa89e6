// The clients that have recently written to a topic.
import { bytes, count, none, short } from '../lib/format';
import { t } from '../lib/language';
import { Card } from '../parts/basics';
import { type Column, Table } from '../parts/table';

export interface Producer {
  client: string;
  user: string;
  protocol: string;
  records_per_second: number;
  bytes_per_second: number;
  errors: number;
  last_error?: string;
  p50_ms: number;
  p95_ms: number;
  p99_ms: number;
}

const latency = (percentile: 'p50' | 'p95' | 'p99'): Column<Producer> => ({
  title: `${percentile}, ms`,
  width: '6rem',
  kind: 'number',
  cell: (p) => (p.records_per_second ? short(p[`${percentile}_ms`]) : none),
});

export function Producers({ rows }: { rows?: Producer[] }) {
  return (
    <Card title={t('Rate, errors and latency in the broker, in the last 30 to 60 seconds')}>
      <Table
        rows={rows ?? []}
        empty={t(
          rows
            ? 'No client has written to this topic lately.'
            : 'Only the server with the bundled broker knows the producers.',
        )}
        columns={[
          { title: t('Client'), cell: (p) => p.client || none },
          { title: t('User'), width: '12%', cell: (p) => p.user },
          { title: t('Protocol'), width: '7rem', cell: (p) => p.protocol },
          { title: t('Records/s'), width: '7rem', kind: 'number', cell: (p) => short(p.records_per_second) },
          { title: t('Bytes/s'), width: '7rem', kind: 'number', cell: (p) => bytes(p.bytes_per_second) },
          { title: t('Errors'), width: '5.5rem', kind: 'number', cell: (p) => count(p.errors) },
          latency('p50'),
          latency('p95'),
          latency('p99'),
        ]}
        detail={(p) => p.last_error && <p class="cause warn">{p.last_error}</p>}
      />
    </Card>
  );
}
