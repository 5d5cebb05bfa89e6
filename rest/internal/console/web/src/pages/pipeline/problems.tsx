// The notices of a pipeline. The server tells of one problem in several ways: in its list of problems, in an alert, in
// conditions, and in the state of a table. The list decides what is a problem. Alerts and conditions only add what it lacks,
// and the cause of a table's problem stands in the table's row.
import { count } from '../../lib/format';
import { t } from '../../lib/language';
import { type Pipeline, type Side, sidesOf } from '../../lib/pipeline';
import { usePoll } from '../../lib/poll';
import { link } from '../../lib/route';
import type { Alerts, Condition } from '../../lib/types';
import { Action, Notice, type Tone } from '../../parts/basics';
import { askToAcknowledge } from '../connector/conditions';
import { askToAccept } from './actions';

const tones: Record<Condition['severity'], Tone> = { info: 'quiet', warning: 'warn', 'data-loss': 'bad', error: 'bad' };

/** repeatingAlerts are the rules that fire for what the status of a pipeline says already. */
const repeatingAlerts = [
  'PenstockConnectorFailed',
  'PenstockDataMissingOrWrong',
  'PenstockPipelineBehind',
  'PenstockSourceDisconnected',
  'PenstockTablesDiffer',
  'PenstockTablesFailed',
  'PenstockTablesPaused',
  'PenstockTaskFailed',
  'PenstockTaskStalled',
];

const isOfHaltedTables = ({ code }: Condition) => code === 'table-paused' || code === 'table-failed';

/** noticesOf returns the conditions of a side that no row of a table tells, each with its different messages. */
function noticesOf(side: Side) {
  const conditions = side.conditions ?? [];
  const halted = conditions.filter(isOfHaltedTables).flatMap(({ subjects = [] }) => subjects.map(({ table }) => table));

  return conditions.flatMap((condition) => {
    // Validation has warned of what has halted the table since, such as a missing key.
    const isForetold = (message: string) =>
      condition.code === 'validation-warning' && halted.some((table) => message.includes(`table ${table} `));
    const all = [condition.message, ...(condition.subjects ?? []).flatMap(({ message }) => message ?? [])];
    const messages = [...new Set(all)].filter((message) => !isForetold(message));
    return isOfHaltedTables(condition) || !messages.length ? [] : { side, condition, messages };
  });
}

/** repeats reports whether a text has the start of another. The server cuts long texts off. */
const repeats = (text: string, other: string) => text.includes(other.slice(0, 100));

/** isInNotices reports whether the notices above a pipeline show a text, so that its cards and rows need not repeat it. */
export function isInNotices(pipeline: Pipeline, text?: string) {
  const shown = sidesOf(pipeline).flatMap((side) => noticesOf(side).flatMap(({ messages }) => messages));
  return !!text && [...problemsOf(pipeline), ...shown].some((notice) => notice.includes(text) || text.endsWith(notice));
}

/** problemsOf returns the problems of a pipeline that no condition tells, with the whole error of a side that is down. */
function problemsOf(pipeline: Pipeline) {
  const notices = sidesOf(pipeline).flatMap(noticesOf);

  // A condition that is a problem is shown as the condition, which has the whole text and the button. The list cuts it off.
  const isCondition = (problem: string) =>
    notices.some(({ messages }) => messages.some((message) => repeats(problem, message)));

  const maxInProblems = 300; // characters
  const uncut = (listed: string) => {
    const whole = sidesOf(pipeline).find(({ problem }) => problem && repeats(listed, problem))?.problem ?? '';
    return listed.replace([...whole].slice(0, maxInProblems).join(''), () => whole);
  };
  return pipeline.problems?.filter((problem) => !isCondition(problem)).map(uncut) ?? [];
}

export function Problems({ pipeline }: { pipeline: Pipeline }) {
  const { name } = pipeline;
  const notices = sidesOf(pipeline).flatMap(noticesOf);
  const problems = problemsOf(pipeline);

  const connectors = sidesOf(pipeline).map((side) => side.connector);
  const alerts = (usePoll<Alerts>('/api/v1/alerts', 4000).data?.firing ?? [])
    .filter((alert) => alert.pipeline === name || connectors.includes(alert.connector ?? ''))
    .filter((alert) => !repeatingAlerts.includes(alert.rule));
  const isFailed = pipeline.state === 'failed' || alerts.some((alert) => alert.severity === 'critical');

  return (
    <>
      {problems.length + alerts.length > 0 && (
        <Notice tone={isFailed ? 'bad' : 'warn'}>
          {problems.map((problem) => (
            <p class="sentence">{problem}</p>
          ))}
          {alerts.map((alert) => (
            <p key={alert.id}>
              <a href={link('alerts')}>{alert.rule}</a>: {alert.message}
            </p>
          ))}
        </Notice>
      )}
      {notices.map(({ side, condition: { code, severity, connector }, messages: [first, ...others] }) => (
        <Notice key={side.name + code + severity + first} tone={tones[severity]}>
          <span>{`${side.name}: ${first}`}</span>
          {others.length > 0 && (
            <details>
              <summary>{t('and {count} more', { count: count(others.length) })}</summary>
              {others.map((message) => (
                <p>{message}</p>
              ))}
            </details>
          )}
          {(code === 'source-replaced' || severity === 'data-loss') && (
            <div class="buttons">
              {code === 'source-replaced' ? (
                <Action onClick={() => askToAccept(name)}>{t('Accept this source')}</Action>
              ) : (
                <Action onClick={() => askToAcknowledge(connector ?? side.connector, code)}>{t('Acknowledge')}</Action>
              )}
            </div>
          )}
        </Notice>
      ))}
    </>
  );
}
