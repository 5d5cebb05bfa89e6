import { session } from '../lib/api';
import { t } from '../lib/language';
import { type Pipeline, schemeOf } from '../lib/pipeline';
import { usePoll } from '../lib/poll';
import { go, link } from '../lib/route';
import { Action, Card, Loaded, Title } from '../parts/basics';
import { Counts, healthOf, lagOf, StateBadge, worstFirst } from '../parts/pipeline';
import { Name, Table } from '../parts/table';

export const NewPipelineLink = () => (
  <Action kind="primary" allowed={session.value!.may_create} onClick={() => go(link('new-pipeline'))}>
    {t('New pipeline')}
  </Action>
);

export function PipelinesPage() {
  const pipelines = usePoll<Pipeline[]>('/pipelines', 2000);

  return (
    <>
      <Title text={t('Pipelines')}>
        <NewPipelineLink />
      </Title>
      <Loaded from={pipelines}>
        {(all) => (
          <Card>
            <PipelineList pipelines={all} />
          </Card>
        )}
      </Loaded>
    </>
  );
}

function describe({ name, source, targets }: Pipeline) {
  const route = `${schemeOf(source.url)} → ${targets.map((target) => target.name).join(', ')}`;
  return (
    <>
      <Name text={name} href={link('pipelines', name)} />
      <small title={route}>{route}</small>
    </>
  );
}

/** PipelineList shows the health, the lag and the problems of pipelines, the worst first. */
export const PipelineList = ({ pipelines }: { pipelines: Pipeline[] }) => (
  <Table
    rows={pipelines.toSorted(worstFirst)}
    keyOf={({ name }) => name}
    empty={t('There are no pipelines yet. A pipeline keeps the tables of a target equal to those of a database.')}
    columns={[
      { title: t('Name'), cell: describe },
      { title: t('Health'), width: '10rem', cell: (pipeline) => <StateBadge of={healthOf(pipeline)} /> },
      { title: t('Tables'), width: '36%', cell: (pipeline) => <Counts of={pipeline} /> },
      { title: t('Time lag'), width: '7rem', kind: 'number', cell: lagOf },
    ]}
    detail={({ problems, state }) =>
      problems?.map((problem) => <p class={`cause sentence ${state === 'failed' ? 'bad' : 'warn'}`}>{problem}</p>)
    }
  />
);
