import { useMemo, useRef } from 'preact/hooks';
import { count, duration } from '../../lib/format';
import { t } from '../../lib/language';
import type { Progress } from '../../lib/pipeline';

/** The rate of a load is the average over this time, since its rows are committed in bursts. */
const windowMs = 30_000;

/** A rate is shown only after this time. */
const minSpanMs = 1500;

const rowsLeftOf = ({ rows, expected_rows = 0 }: Progress) => Math.max(expected_rows - rows, 0);

/**
 * useRate returns the rows a second of a load, from the responses that the page has seen. The sum of several loads falls when
 * one of them ends, so the rows that are left are a second measure of the progress.
 */
function useRate(progress: Progress) {
  const samples = useRef<{ at: number; done: number; progress: Progress }[]>([]);

  return useMemo(() => {
    const at = performance.now();
    const last = samples.current.at(-1);
    const before = last?.progress ?? progress;
    const gained = Math.max(progress.rows - before.rows, rowsLeftOf(before) - rowsLeftOf(progress), 0);
    const done = (last?.done ?? 0) + gained;

    // The time for which a load has waited for its turn does not count.
    const kept = samples.current.filter((sample) => done > 0 && at - sample.at < windowMs);
    samples.current = [...kept, { at, done, progress }];

    const [first] = samples.current;
    return at - first.at < minSpanMs ? 0 : ((done - first.done) * 1000) / (at - first.at);
  }, [progress]);
}

/** LoadProgress shows the rows, the ranges, the rate and the remaining time of a load, as far as they are known. */
export function LoadProgress({ of, label }: { of: Progress; label: string }) {
  const rate = useRate(of);
  const left = rowsLeftOf(of);
  const rows = { rows: count(of.rows), total: count(of.expected_rows) };
  const ranges = { ranges: count(of.ranges ?? 0), total: count(of.expected_ranges) };
  const facts = [
    left ? t('{rows} of about {total} rows', rows) : t('{rows} rows', rows),
    (of.expected_ranges ?? 0) > 1 && t('{ranges} of about {total} ranges', ranges),
    rate && t('{rate} rows/s', { rate: count(rate) }),
    rate && left && t('about {time} left', { time: duration(Math.ceil(left / rate)) }),
  ];

  return (
    <div class="load">
      <progress aria-label={label} value={of.rows} max={of.rows + left || 1} />
      <span class="number">{facts.filter(Boolean).join(' · ')}</span>
    </div>
  );
}
