import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { query } from '../../lib/api';
import { t } from '../../lib/language';
import { usePoll } from '../../lib/poll';
import { parameter, setParameters } from '../../lib/route';
import type { Details } from '../../lib/types';
import { Card, Check, Choice, Empty, Filter, Loaded, Time, Warnings } from '../../parts/basics';

interface Line {
  time: string;
  level: string;
  task?: number;
  message: string;
  fields?: Record<string, string>;
}

const fieldsOf = (line: Line) =>
  Object.entries({ task: line.task, ...line.fields })
    .flatMap(([name, value]) => (value === undefined ? [] : `${name}=${value}`))
    .join('  ');

export function LogsTab({ connector }: { connector: Details }) {
  const [follows, setFollows] = useState(true);
  const level = parameter('level');
  const logs = usePoll<{ lines: Line[]; truncated: boolean; warnings?: string[] }>(
    '/api/v1/logs' + query({ connector: connector.name, level, limit: 500 }),
    follows ? 2000 : undefined,
  );
  const matches = (line: Line) =>
    `${line.message} ${fieldsOf(line)}`.toLowerCase().includes(parameter('q').toLowerCase());

  // It follows new lines only while the user has not scrolled up.
  const box = useRef<HTMLDivElement>(null);
  const isAtEnd = useRef(true);
  useLayoutEffect(() => void (isAtEnd.current && box.current?.scrollTo(0, box.current.scrollHeight)), [logs.data]);
  const noteScroll = () =>
    (isAtEnd.current = box.current!.scrollTop + box.current!.clientHeight > box.current!.scrollHeight - 20);

  const levels: [string, string][] = [
    ['', t('All')],
    ['warn', t('Warnings')],
    ['error', t('Errors')],
  ];
  return (
    <>
      <div class="toolbar">
        <Filter label={t('Filter')} />
        <Choice label={t('Level')} value={level} options={levels} onChange={(level) => setParameters({ level })} />
        <Check label={t('Follow')} value={follows} onChange={setFollows} />
      </div>
      <Warnings of={logs.data?.warnings} />
      <Loaded from={logs}>
        {({ lines, truncated }) => (
          <Card>
            <div class="log" role="region" aria-label={t('Logs')} tabIndex={0} ref={box} onScroll={noteScroll}>
              {truncated && <p>{t('Earlier lines are not shown.')}</p>}
              {lines.filter(matches).map((line) => (
                <p key={line.time}>
                  <Time at={line.time} />
                  <b class={line.level.toLowerCase()}>{line.level}</b>
                  <span>
                    {line.message} <i>{fieldsOf(line)}</i>
                  </span>
                </p>
              ))}
              {!lines.some(matches) && <Empty>{t('Nothing matches.')}</Empty>}
            </div>
          </Card>
        )}
      </Loaded>
    </>
  );
}
