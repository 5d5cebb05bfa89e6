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
type Series = { times: number[] } & Record<Metric, (number | null)[]>;

/** Chart is a plot of one metric. now is its present value. Without that key, the last point is shown instead. */
export interface Chart {
  metric: Metric;
  title: string;
  now?: number;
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

function Plot({ chart, series }: { chart: Chart; series?: Series }) {
  const box = useRef<HTMLDivElement>(null);
  const pointed = useRef<HTMLElement>(null);
  const plot = useRef<uPlot>(undefined);
  const format = chart.metric === 'delay' ? duration : count;
  const data: uPlot.AlignedData = [series?.times ?? [], series?.[chart.metric] ?? []];

  useEffect(() => {
    const showPoint = ({ cursor: { idx }, data }: uPlot) => {
      pointed.current!.textContent = idx == null ? '' : `${moment(data[0][idx] * 1000)}: ${format(data[1][idx])}`;
    };
    const options = optionsFor(box.current!, chart.metric);
    const drawn = (plot.current = new uPlot({ ...options, hooks: { setCursor: [showPoint] } }, data, box.current!));

    const resizing = new ResizeObserver(([entry]) => drawn.setSize({ width: entry.contentRect.width, height }));
    resizing.observe(box.current!);
    return () => {
      resizing.disconnect();
      drawn.destroy();
    };
  }, [theme.value, language.value]);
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
    </figure>
  );
}

function optionsFor(box: HTMLElement, metric: Metric): uPlot.Options {
  const style = getComputedStyle(box);
  const color = style.getPropertyValue(`--plot-${metric}`);
  const axis = { stroke: style.getPropertyValue('--quiet'), font: `11px ${style.fontFamily}`, ticks: { show: false } };
  const timeOf = (seconds: number) => new Date(seconds * 1000).toLocaleTimeString(locale(), { timeStyle: 'short' });

  return {
    width: box.clientWidth,
    height,
    padding: [8, 22, 0, 0],
    legend: { show: false },
    cursor: { y: false, drag: { x: false } },
    scales: { y: { range: (_, __, max) => [0, Math.max(max ?? 0, 0.9) * 1.15] } },
    series: [{}, { stroke: color, fill: color + '22', width: 1.5, points: { show: false } }],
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
