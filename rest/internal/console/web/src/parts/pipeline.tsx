// How the states of pipelines and of their tables look.
import { count, duration } from '../lib/format';
import { t, type Text } from '../lib/language';
import { countsOf, type Pipeline, type TableStateName, type TableVerdict } from '../lib/pipeline';
import { Badge, type Tone } from './basics';

type Look = [Text, Tone];

/** looks has the worst state first. */
const looks = {
  failed: ['Failed', 'bad'],
  paused: ['Paused', 'warn'],
  behind: ['Behind', 'warn'],
  troubled: ['Has problems', 'warn'],
  resyncing: ['Resyncing', 'busy'],
  loading: ['Loading', 'busy'],
  starting: ['Starting', 'busy'],
  streaming: ['Streaming', 'good'],
  held: ['Paused', 'quiet'], // by a user
  dropped: ['Dropped', 'quiet'],
  deleting: ['Being deleted', 'quiet'],
  cut_over: ['Cut over', 'quiet'],
} satisfies Record<string, Look>;

export type Health = keyof typeof looks;

const verdicts: Record<TableVerdict, Look> = {
  equal: ['Equal', 'good'],
  repaired: ['Repaired', 'good'],
  differs: ['Differs', 'bad'],
  altered: ['Altered by hand', 'bad'],
  missing: ['Table is missing', 'bad'],
  undecided: ['Undecided', 'warn'],
  resyncing: ['Resyncing', 'warn'],
  halted: ['Halted', 'warn'],
  unreachable: ['Unreachable', 'warn'],
  failed: ['Failed', 'warn'],
  skipped: ['Not verifiable', 'quiet'],
};

/**
 * healthOf returns the state of a pipeline, except that one with a problem never looks well. A pipeline also has the state
 * paused if one of its tables has, but it is only called paused if a user has paused it.
 */
export function healthOf(pipeline: Pipeline): Health {
  const { state, paused, problems } = pipeline;
  if (state === 'deleting') return state;
  if (paused) return 'held';
  if (state === 'paused' || (problems && state !== 'failed')) return 'troubled';
  return state === 'loading' && !countsOf(pipeline).loading ? 'starting' : state;
}

export const worstFirst = (a: Pipeline, b: Pipeline) =>
  Object.keys(looks).indexOf(healthOf(a)) - Object.keys(looks).indexOf(healthOf(b));

export const StateBadge = ({ of }: { of: Health }) => <Badge tone={looks[of][1]}>{t(looks[of][0])}</Badge>;

export const VerdictBadge = ({ of, isWrong }: { of: TableVerdict; isWrong?: boolean }) => (
  <Badge tone={isWrong ? 'bad' : verdicts[of][1]}>{t(verdicts[of][0])}</Badge>
);

export const lagOf = ({ lag_ms }: { lag_ms: number }) => duration(lag_ms / 1000);

/** Counts shows how many tables are in each state, as a bar and in words. */
export function Counts({ of }: { of: Pipeline }) {
  const present = Object.entries(looks).flatMap(([state, [text, tone]]) => {
    const tables = countsOf(of)[state as TableStateName];
    return tables
      ? { text: `${t(text)}: ${count(tables)}`, tone: of.paused && tone === 'good' ? 'quiet' : tone, tables }
      : [];
  });
  const words = present.map(({ text }) => text).join(', ');

  return (
    <>
      <div class="shares" aria-hidden="true">
        {present.map(({ tone, tables }) => (
          <i class={tone} style={{ flexGrow: tables }} />
        ))}
      </div>
      <small title={words}>{words}</small>
    </>
  );
}
