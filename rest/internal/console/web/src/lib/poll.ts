import { signal } from '@preact/signals';
import { useEffect, useState } from 'preact/hooks';
import { call, CallError } from './api';

/** After this time without an answer, what is shown counts as stale. */
const patienceMs = 4000;

/** After this time a call is given up and made again, since its connection may be dead. */
const maxWaitMs = 20_000;

/** Outage says since when something that the page shows has not been updated, and why. */
export interface Outage {
  since: number;
  reason?: string;
}

/** outages has those of the calls that the page makes now, by their paths. */
export const outages = signal<Record<string, Outage>>({});

function setOutage(path: string, outage?: Outage) {
  const { [path]: old, ...others } = outages.peek();
  if (old || outage) outages.value = outage ? { ...others, [path]: outage } : others;
}

const changes = new EventTarget();

/** refresh makes all polls ask at once. It is called after a change. */
export const refresh = () => changes.dispatchEvent(new Event('change'));

document.addEventListener('visibilitychange', () => document.hidden || refresh());

/** untilNext lets all consoles ask at the same times. The server then wakes once, and makes one view for all of them. */
function untilNext(intervalMs: number) {
  const wait = intervalMs - (Date.now() % intervalMs);
  return wait < 100 ? wait + intervalMs : wait;
}

export interface Polled<T> {
  data?: T;
  error?: CallError;
}

/**
 * usePoll calls a path again and again while the page is visible; without an interval, until it has an answer. The last
 * data stays while the server fails, and until the answer for another path is there.
 */
export function usePoll<T>(path: string | undefined, intervalMs?: number): Polled<T> {
  const [polled, setPolled] = useState<Polled<T>>({});

  useEffect(() => {
    if (!path) return;
    let timer = 0;
    let current = new AbortController();
    let answeredAt = Date.now();

    const ask = async () => {
      clearTimeout(timer);
      current.abort();
      const { signal } = (current = new AbortController());
      const limited = AbortSignal.any([signal, AbortSignal.timeout(maxWaitMs)]);
      const late = setTimeout(() => {
        if (!signal.aborted) setOutage(path, { ...outages.peek()[path], since: answeredAt });
      }, patienceMs);

      const next: Polled<T> = await call<T>('GET', path, undefined, { signal: limited }).then(
        (data) => ({ data }),
        (error) => ({ error }),
      );
      clearTimeout(late);
      if (signal.aborted) return;

      const isOutage = next.error && (next.error.status === 0 || next.error.status >= 500);
      if (!isOutage) answeredAt = Date.now();
      setOutage(path, isOutage ? { since: answeredAt, reason: next.error?.message } : undefined);
      setPolled((last) => (isOutage && last.data ? last : next));
      if (intervalMs || isOutage)
        timer = setTimeout(() => document.hidden || ask(), untilNext(isOutage ? 2000 : intervalMs!));
    };

    ask();
    changes.addEventListener('change', ask);
    return () => {
      changes.removeEventListener('change', ask);
      clearTimeout(timer);
      current.abort();
      setOutage(path);
    };
  }, [path, intervalMs]);

  return polled;
}
