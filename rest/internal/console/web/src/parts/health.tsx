import { t, type Text } from '../lib/language';
import { link } from '../lib/route';
import type { State, StateEvent, Verdict } from '../lib/types';
import { Badge, Time, type Tone } from './basics';
import { type Column, Name, Table } from './table';

const looks: Record<Verdict | State, [Text, Tone]> = {
  UNHEALTHY: ['Failed', 'bad'],
  DEGRADED: ['Partly failed', 'bad'],
  STALLED: ['Waiting', 'warn'],
  IDLE: ['No tasks', 'warn'],
  WARNING: ['Has warnings', 'warn'],
  STARTING: ['Starting', 'busy'],
  HEALTHY: ['Healthy', 'good'],
  PAUSED: ['Paused', 'quiet'],
  STOPPED: ['Stopped', 'quiet'],
  RUNNING: ['Running', 'good'],
  FAILED: ['Failed', 'bad'],
  UNASSIGNED: ['Unassigned', 'quiet'],
  RESTARTING: ['Restarting', 'busy'],
};

/** healths has the worst one first. */
export const healths = Object.keys(looks).slice(0, 9) as Verdict[];

export const textOf = (health: Verdict | State) => (looks[health] ? t(looks[health][0]) : health);

export const toneOf = (health: Verdict | State) => looks[health]?.[1] ?? 'quiet';

export const HealthBadge = ({ of }: { of: Verdict | State }) => <Badge tone={toneOf(of)}>{textOf(of)}</Badge>;

export const typeOf = ({ type }: { type: string }) =>
  type === 'source' ? t('Source') : type === 'sink' ? t('Sink') : t('Unknown');

export const ConnectorName = ({ name }: { name: string }) => <Name text={name} href={link('connectors', name)} />;

/** Events shows changes of states. A running task that has a reason waits for that. */
export function Events({ events, ofOne }: { events: StateEvent[]; ofOne?: boolean }) {
  const subject: Column<StateEvent> = ofOne
    ? { title: t('Worker'), width: '11rem', cell: (e) => e.worker }
    : { title: t('Connector'), width: '22%', cell: (e) => <ConnectorName name={e.connector} /> };

  return (
    <Table
      rows={events}
      empty={t('Nothing has happened yet.')}
      columns={[
        { title: t('Time'), width: '12.5rem', cell: (e) => <Time at={e.at} /> },
        subject,
        {
          title: t('Part'),
          width: '7rem',
          cell: (e) => (e.task === undefined ? t('Connector') : t('Task {id}', { id: e.task })),
        },
        {
          title: t('State'),
          width: '8.5rem',
          cell: (e) => <HealthBadge of={e.state === 'RUNNING' && e.reason ? 'STALLED' : e.state} />,
        },
        { title: t('Reason'), kind: ofOne ? 'wrap' : undefined, cell: (e) => e.reason },
      ]}
    />
  );
}
