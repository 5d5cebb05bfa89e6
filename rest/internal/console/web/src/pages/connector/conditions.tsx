// The conditions of a connector, each with the button for its remedy.
import { call, path } from '../../lib/api';
import { count } from '../../lib/format';
import { t } from '../../lib/language';
import { link } from '../../lib/route';
import type { Condition, Details, Remedy, Subject } from '../../lib/types';
import { Action, Code, Dialog, Notice, open, tell } from '../../parts/basics';
import { awaitSignal, RebuildButton } from './loadagain';

const tones = { info: 'quiet', warning: 'warn', 'data-loss': 'warn', error: 'bad' } as const;

export function Conditions({ connector }: { connector: Details }) {
  return (
    <>
      {connector.status.conditions?.map((condition) => (
        <Entry connector={connector} condition={condition} />
      ))}
    </>
  );
}

const nameOf = ({ topic, table, column, setting }: Subject) =>
  [topic, table, column, setting].filter(Boolean).join(' / ');

export const askToAcknowledge = (connector: string, code: string) =>
  open(
    <Dialog
      title={t('Acknowledge')}
      action={t('Acknowledge')}
      onSubmit={() => call('DELETE', path`/api/v1/connectors/${connector}/conditions/${code}`)}
    >
      <p>{t('The warnings are removed, and tasks that show one are restarted. That fixes no data.')}</p>
    </Dialog>,
  );

function Entry({ connector, condition }: { connector: Details; condition: Condition }) {
  const { code, severity, message, subjects = [], remedy, stored_at } = condition;

  return (
    <Notice tone={tones[severity]}>
      <p>{message}</p>
      <small>
        {code}
        {condition.count ? ` × ${count(condition.count)}` : ''}
      </small>
      {subjects.length > 1 && (
        <details>
          <summary>{t('Affected: {count}', { count: count(subjects.length) })}</summary>
          {subjects.map((subject) => (
            <p>
              <strong>{nameOf(subject)}</strong> {subject.message}
            </p>
          ))}
        </details>
      )}
      {remedy?.statements && <Code text={remedy.statements.join('\n')} />}
      {(remedy?.command || stored_at) && (
        <div class="buttons">
          {code === 'records-dead-lettered' && (
            <a class="button" href={link('connectors', connector.name, 'dead-letters')}>
              {t('Show dead letters')}
            </a>
          )}
          {remedy && <RemedyButton connector={connector} remedy={remedy} />}
          {stored_at && (
            <Action allowed={connector.rights.includes('alter')} onClick={() => askToAcknowledge(connector.name, code)}>
              {t('Acknowledge')}
            </Action>
          )}
        </div>
      )}
    </Notice>
  );
}

function RemedyButton({ connector, remedy }: { connector: Details; remedy: Remedy }) {
  const { name, rights } = connector;
  const { action, resync, settings = {} } = remedy;

  async function sendAgain() {
    const sent = await call<{ source: string; signal: string }>(
      'POST',
      path`/api/v1/connectors/${name}/resync`,
      resync,
    );
    await awaitSignal(sent.source, sent.signal);
    tell(t('The source has accepted the request. The activity of its task shows the progress.'));
  }

  const askToResync = () =>
    open(
      <Dialog title={t('Resync')} action={t('Load')} onSubmit={sendAgain}>
        <p>{t('The source sends all rows of the tables again, and keeps streaming changes meanwhile.')}</p>
        <Code text={(resync?.tables ?? resync?.topics ?? []).join('\n')} />
      </Dialog>,
    );

  const askToConfigure = () =>
    open(
      <Dialog
        title={t('Change the settings')}
        action={t('Change the settings')}
        onSubmit={() => call('PATCH', path`/connectors/${name}/config`, settings)}
      >
        <Code
          text={Object.entries(settings)
            .map(([key, value]) => `${key}=${value}`)
            .join('\n')}
        />
      </Dialog>,
    );

  switch (action) {
    case 'rebuild':
    case 'rebuild-from-snapshot':
      return <RebuildButton connector={connector} action={action} />;
    case 'resync':
      return (
        <Action allowed={rights.includes('alter')} onClick={askToResync}>
          {t('Resync')}
        </Action>
      );
    case 'configure':
      return (
        <Action allowed={rights.includes('alter-configs')} onClick={askToConfigure}>
          {t('Change the settings')}
        </Action>
      );
  }
  return null;
}
