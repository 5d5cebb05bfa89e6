import { useEffect, useRef } from 'preact/hooks';
import uPlot from 'uplot';
import 'uplot/dist/uPlot.min.css';
import { path, query } from '../lib/api';
import { count, duration, moment, none, short } from '../lib/format';
import { language, locale, t } from '../lib/language';
import { usePoll } from '../lib/poll';
import { parameter, setParameters } from '../lib/route';
import { theme } from '../lib/theme';
import { Card, Choice } from './basics';

type Metric = 'in' | 'out' | 'skipped' | 'lag' | 'delay' | 'written' | 'loaded';
type Values = (number | null)[];
type Series = { times: number[]; target_delays?: Record<string, Values> } & Record<Metric, Values>;

/** Chart is a plot of one metric. now is its present value. Without that key, the last point is shown instead. */
export interface Chart {
  metric: Metric;
  title: string;
  now?: number;
  /** With targets, a plot of the lag has a line for each of them. */
  targets?: { name: string; lag_ms: number }[];
}

/** Plots shows the history of a pipeline, of a connector, or of all connectors. */
export function Plots({ pipeline, connector, charts }: { pipeline?: string; connector?: string; charts: Chart[] }) {
  const span = parameter('span') || '5m';
  const address = pipeline ? path`/pipelines/${pipeline}/series` : '/api/v1/series';
  const { data } = usePoll<Series>(address + query({ connector, span }), span === '5m' ? 5000 : 10000);
  const spans: [string, string][] = [
    ['5m', t('5 minutes')],
    ['1h', t('1 hour')],
    ['24h', t('24 hours')],
  ];

  return (
    <Card
      title={t('Traffic')}
      actions={
        <Choice label={t('Time span')} value={span} options={spans} onChange={(span) => setParameters({ span })} />
      }
    >
      <div class="plots">
        {charts.map((chart) => (
          <Plot key={chart.metric} chart={chart} series={data} />
        ))}
      </div>
    </Card>
  );
}

const height = 140;

/** roundDurations are the steps of an axis of seconds, so that it shows 2m and not 1.7m. */
const roundDurations = [
  0.5,
  1,
  2,
  5,
  10,
  30,
  ...[1, 2, 5, 10, 30].map((n) => n * 60),
  ...[1, 2, 6, 12, 24, 48, 240, 2400, 24000].map((n) => n * 3600),
];

/** lineColors are the variables with the colors of several lines. Further lines repeat them with dashes. */
const lineColors = ['--plot-delay', '--plot-lag', '--plot-in', '--plot-out', '--plot-skipped'];

const colorOfLine = (line: number) => lineColors[line % lineColors.length];

const isDashed = (line: number) => line >= lineColors.length;

function Plot({ chart, series }: { chart: Chart; series?: Series }) {
  const box = useRef<HTMLDivElement>(null);
  const pointed = useRef<HTMLElement>(null);
  const plot = useRef<uPlot>(undefined);
  const format = chart.metric === 'delay' ? duration : count;
  const names = chart.targets?.map(({ name }) => name);
  const times = series?.times ?? [];
  const lines = names?.map((name) => series?.target_delays?.[name]) ?? [series?.[chart.metric]];
  const data: uPlot.AlignedData = [times, ...lines.map((values) => values ?? times.map(() => null))];

  useEffect(() => {
    const showPoint = ({ cursor: { idx }, data: [times, ...lines] }: uPlot) => {
      pointed.current!.textContent =
        idx == null ? '' : `${moment(times[idx] * 1000)}: ${lines.map((values) => format(values[idx])).join(' · ')}`;
    };
    const options = optionsFor(box.current!, chart);
    const drawn = (plot.current = new uPlot({ ...options, hooks: { setCursor: [showPoint] } }, data, box.current!));

    const resizing = new ResizeObserver(([entry]) => drawn.setSize({ width: entry.contentRect.width, height }));
    resizing.observe(box.current!);
    return () => {
      resizing.disconnect();
      drawn.destroy();
    };
  }, [theme.value, language.value, names?.join()]);
  useEffect(() => plot.current!.setData(data), [series]);

  const now = 'now' in chart ? chart.now : series?.[chart.metric].at(-1);
  return (
    <figure>
      <figcaption>
        <span>{chart.title}</span>
        <strong>{now == null ? none : format(now)}</strong>
        <small ref={pointed} />
      </figcaption>
      <div ref={box} class="plot" aria-hidden="true" />
      {chart.targets && (
        <ul class="legend">
          {chart.targets.map(({ name, lag_ms }, line) => (
            <li key={name}>
              <i class={isDashed(line) ? 'dashed' : ''} style={{ color: `var(${colorOfLine(line)})` }} />
              <bdi>{name}</bdi> {duration(lag_ms / 1000)}
            </li>
          ))}
        </ul>
      )}
    </figure>
  );
}

function optionsFor(box: HTMLElement, { metric, targets }: Chart): uPlot.Options {
  const style = getComputedStyle(box);
  const color = style.getPropertyValue(`--plot-${metric}`);
  const axis = { stroke: style.getPropertyValue('--quiet'), font: `11px ${style.fontFamily}`, ticks: { show: false } };
  const timeOf = (seconds: number) => new Date(seconds * 1000).toLocaleTimeString(locale(), { timeStyle: 'short' });
  const lines: uPlot.Series[] = targets?.map((_, line) => ({
    stroke: style.getPropertyValue(colorOfLine(line)),
    dash: isDashed(line) ? [4, 4] : undefined,
  })) ?? [{ stroke: color, fill: color + '22' }];

  return {
    width: box.clientWidth,
    height,
    padding: [8, 22, 0, 0],
    legend: { show: false },
    cursor: { y: false, drag: { x: false } },
    scales: { y: { range: (_, __, max) => [0, Math.max(max ?? 0, 0.9) * 1.15] } },
    series: [{}, ...lines.map((line) => ({ ...line, width: 1.5, points: { show: false } }))],
    axes: [
      {
        ...axis,
        size: 26,
        space: 90,
        incrs: [60, 120, 300, 600, 1200, 1800, 3600, 7200, 14400, 21600, 43200],
        grid: { show: false },
        values: (_, times) => times.map(timeOf),
      },
      {
        ...axis,
        size: 52,
        ...(metric === 'delay' && { incrs: roundDurations }),
        grid: { stroke: style.getPropertyValue('--line'), width: 1 },
        values: (_, values) => values.map(metric === 'delay' ? duration : short),
      },
    ],
  };
}
