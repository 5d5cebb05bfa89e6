import { call, query, session } from '../lib/api';
import { t } from '../lib/language';
import { usePoll } from '../lib/poll';
import { route, setParameters } from '../lib/route';
import { Action, Badge, Card, Code, Dialog, Filter, Loaded, open, pageSize, Time, Title } from '../parts/basics';
import { Table } from '../parts/table';

/** Line is a line of the audit log; see docs/internals/formats/access.md. */
interface Line {
  n: number;
  t: string;
  ev: string;
  who?: string;
  src?: string;
  op?: string;
  res?: string;
  why?: string;
  ok: boolean;
}

function show(line: Line) {
  open(
    <Dialog title={t('Line {number}', { number: line.n })}>
      <Code text={JSON.stringify(line, null, 2)} />
    </Dialog>,
  );
}

async function verify() {
  const { problem } = await call<{ problem?: string }>('GET', '/api/v1/access/audit');
  if (problem) throw new Error(problem);
}

export function AuditPage() {
  const { q, before } = route.value.parameters;
  const lines = usePoll<Line[]>('/api/v1/access/audit/events' + query({ q, before }), q || before ? undefined : 5000);
  const isOpen = !session.value!.needs_login;

  return (
    <>
      <Title text={t('Audit')}>
        {!isOpen && (
          <Action done={t('No line of the log was changed or removed.')} onClick={verify}>
            {t('Verify the log')}
          </Action>
        )}
      </Title>
      <div class="toolbar">
        <Filter label={t('Filter')} />
      </div>
      <Loaded from={lines}>
        {(rows) => (
          <Card>
            <Table
              rows={rows}
              keyOf={(line) => String(line.n)}
              empty={isOpen ? t('A server without users keeps no audit log.') : t('Nothing matches.')}
              columns={[
                {
                  title: t('Time'),
                  width: '12.5rem',
                  cell: (line) => (
                    <button class="name" onClick={() => show(line)}>
                      <Time at={line.t} />
                    </button>
                  ),
                },
                { title: t('Who'), width: '14%', cell: (line) => line.who },
                { title: t('From'), width: '8rem', cell: (line) => line.src },
                {
                  title: t('Operation'),
                  width: '10rem',
                  cell: (line) => line.op ?? (line.ev === 'authn' ? t('Log in') : line.ev),
                },
                { title: t('Resource'), cell: (line) => [line.res, line.why].filter(Boolean).join(': ') },
                {
                  title: t('Outcome'),
                  width: '7.5rem',
                  cell: ({ ok }) => <Badge tone={ok ? 'good' : 'bad'}>{ok ? t('Allowed') : t('Refused')}</Badge>,
                },
              ]}
            />
            {(before || rows.length >= pageSize) && (
              <footer class="pager">
                <button disabled={!before} onClick={() => setParameters({ before: '' })}>
                  {t('Newest')}
                </button>
                <button disabled={!rows.length} onClick={() => setParameters({ before: rows.at(-1)!.n })}>
                  {t('Older')}
                </button>
              </footer>
            )}
          </Card>
        )}
      </Loaded>
    </>
  );
}
