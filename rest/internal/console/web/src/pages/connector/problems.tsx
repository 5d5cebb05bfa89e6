// What is wrong with a connector, with the buttons that mend it.
import { call, path, query } from '../../lib/api';
import { splitList } from '../../lib/draft';
import { moment } from '../../lib/format';
import { t } from '../../lib/language';
import { link } from '../../lib/route';
import type { Config, Details } from '../../lib/types';
import { Action, Code, Dialog, Notice, open, tell, Warnings } from '../../parts/basics';
import { toneOf } from '../../parts/health';
import { actions } from '../connectors';
import { Conditions } from './conditions';
import { RebuildButton } from './loadagain';

export function Problems({ connector, showsWarnings }: { connector: Details; showsWarnings: boolean }) {
  return (
    <>
      {connector.reason && <Failure connector={connector} />}
      {showsWarnings && <Conditions connector={connector} />}
      {showsWarnings && <Warnings of={connector.warnings} />}
    </>
  );
}

function Failure({ connector }: { connector: Details }) {
  const { name, status, since, next_try, rights } = connector;
  const trace = status.connector.trace ?? status.tasks.find((task) => task.trace)?.trace;
  const record = status.tasks.find((task) => task.failed_record)?.failed_record;
  const action = status.tasks.find((task) => task.remedy_action)?.remedy_action;

  return (
    <Notice tone={toneOf(connector.health)}>
      <p class="sentence">{connector.reason}</p>
      <small>
        {since && t('Since {time}.', { time: moment(since) })}{' '}
        {next_try && t('It restarts at {time}.', { time: moment(next_try) })}
        {record && !next_try && t('The sink stays at this record until you act.')}
        {connector.health === 'STALLED' && t('It resumes by itself when the cause is gone.')}
      </small>
      {trace && trace.trim() !== connector.reason && (
        <details>
          <summary>{t('The whole message')}</summary>
          <Code text={trace} />
        </details>
      )}
      {trace && (
        <div class="buttons">
          <Action
            allowed={rights.includes('alter')}
            done={t('Done.')}
            onClick={() => actions['Restart what failed'](name)}
          >
            {t('Restart what failed')}
          </Action>
          {record && <RecordButtons connector={connector} record={record} />}
          {action && <RebuildButton connector={connector} action={action} />}
          <a class="button" href={link('connectors', name, 'config')}>
            {t('Change the configuration')}
          </a>
        </div>
      )}
    </Notice>
  );
}

const skipKey = 'errors.skip.records';

/** RecordButtons is for the record at which a sink has failed. Its id begins with topic:partition:offset. */
function RecordButtons({ connector, record }: { connector: Details; record: string }) {
  const [topic, partition, offset] = record.split(/[:@]/);

  async function skip() {
    const configPath = path`/connectors/${connector.name}/config`;
    const skipped = splitList((await call<Config>('GET', configPath))[skipKey]);
    await call('PATCH', configPath, { [skipKey]: [...new Set([...skipped, record])].join(',') });
    tell(t('Done.'));
  }

  const askToSkip = () =>
    open(
      <Dialog title={t('Skip the record')} action={t('Skip the record')} danger onSubmit={skip}>
        <p>{t('The sink continues without the record {id}. It will be missing in the target.', { id: record })}</p>
        <p>{t('It is skipped each time it is read, until you remove it from {key}.', { key: skipKey })}</p>
      </Dialog>,
    );

  return (
    <>
      <a class="button" href={link('topics', topic) + query({ partition, from: offset, open: 1 })}>
        {t('Show the record')}
      </a>
      <Action allowed={connector.rights.includes('alter-configs')} onClick={askToSkip}>
        {t('Skip the record')}
      </Action>
    </>
  );
}
