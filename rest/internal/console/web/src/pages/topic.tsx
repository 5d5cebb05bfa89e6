import { useState } from 'preact/hooks';
import { call, mayOnCluster, path } from '../lib/api';
import { count } from '../lib/format';
import { t } from '../lib/language';
import { usePoll } from '../lib/poll';
import { go, link } from '../lib/route';
import { Action, Card, Dialog, Empty, Input, Loaded, open, Tabs, tell, Title } from '../parts/basics';
import { ConnectorName } from '../parts/health';
import { Table } from '../parts/table';
import { Messages } from './messages';
import { type Producer, Producers } from './producers';
import { Records } from './records';
import { AskFor } from './requests';
import type { Topic } from './topics';

interface Setting {
  name: string;
  value: string;
  default: boolean;
}

interface TopicDetails extends Topic {
  ranges: { partition: number; start: number; end: number }[];
  settings: Setting[];
  connectors: string[];
  producers?: Producer[];
}

const change = (topic: Topic, body: unknown) => call('PATCH', path`/api/v1/topics/${topic.name}`, body);

const mayChange = (topic: Topic) => mayOnCluster('alter') && !topic.internal;

export function TopicPage({ name, tab }: { name: string; tab: string }) {
  const details = usePoll<TopicDetails>(path`/api/v1/topics/${name}`, 10000);
  const tabOf = (id: string, text: string): [string, string, string] => [id, text, link('topics', name, id)];

  return (
    <>
      <Title text={name} parent={[t('Topics'), link('topics')]}>
        {!details.data?.internal && <AskFor form="topicAccess" name={name} />}
        {details.data && !details.data.internal && (
          <Action kind="danger" onClick={() => askToDelete(details.data!)}>
            {t('Delete')}
          </Action>
        )}
      </Title>
      <Loaded from={details}>
        {(topic) => (
          <>
            <Tabs
              label={t('Topic')}
              current={tab}
              tabs={[
                tabOf('', t('Records')),
                tabOf('messages', t('Messages')),
                tabOf('partitions', t('Partitions')),
                tabOf('producers', t('Producers')),
                tabOf('settings', t('Settings')),
                tabOf('connectors', t('Connectors')),
              ]}
            />
            {tab === '' && !topic.internal && <Records topic={name} partitions={topic.partitions} />}
            {tab === '' && topic.internal && (
              <Card>
                <Empty>{t('The records of an internal topic are not shown, since they may have secrets.')}</Empty>
              </Card>
            )}
            {tab === 'messages' && <Messages topic={name} />}
            {tab === 'partitions' && <Partitions topic={topic} />}
            {tab === 'producers' && <Producers rows={topic.producers} />}
            {tab === 'settings' && <Settings topic={topic} />}
            {tab === 'connectors' && (
              <Card>
                <Table
                  rows={topic.connectors}
                  empty={t('No connector that you may see is known to use this topic.')}
                  columns={[{ title: t('Connector'), cell: (name) => <ConnectorName name={name} /> }]}
                />
              </Card>
            )}
          </>
        )}
      </Loaded>
    </>
  );
}

function askToDelete({ name, offsets, connectors }: TopicDetails) {
  async function remove() {
    await call('DELETE', path`/api/v1/topics/${name}`);
    tell(t('{name} was deleted.', { name }));
    go(link('topics'));
    return false; // the dialog goes with the page
  }

  open(
    <Dialog title={t('Delete {name}', { name })} action={t('Delete')} danger mustType={name} onSubmit={remove}>
      <p>{t('Up to {count} records are deleted for good.', { count: count(offsets) })}</p>
      {connectors.length > 0 && <p>{t('These connectors use it: {names}', { names: connectors.join(', ') })}</p>}
    </Dialog>,
  );
}

function Partitions({ topic }: { topic: TopicDetails }) {
  const add = (
    <Action allowed={mayChange(topic)} onClick={() => open(<AddPartitions topic={topic} />)}>
      {t('Add partitions')}
    </Action>
  );
  return (
    <Card title={`${t('Partitions')}: ${count(topic.partitions)}`} actions={add}>
      <Table
        rows={topic.ranges}
        columns={[
          { title: t('Partition'), cell: (range) => range.partition },
          { title: t('First offset'), kind: 'number', cell: (range) => count(range.start) },
          { title: t('Next offset'), kind: 'number', cell: (range) => count(range.end) },
          { title: t('Records, at most'), kind: 'number', cell: (range) => count(range.end - range.start) },
        ]}
      />
    </Card>
  );
}

function AddPartitions({ topic }: { topic: Topic }) {
  const [total, setTotal] = useState(String(topic.partitions + 1));
  return (
    <Dialog
      title={t('Add partitions')}
      action={t('Add partitions')}
      danger
      onSubmit={() => change(topic, { partitions: Number(total) })}
    >
      <p>
        {t(
          'Keys move to other partitions, so a reader may get a new record of a key before an old one. This cannot be undone.',
        )}
      </p>
      <Input label={t('Partitions afterwards')} type="number" required value={total} onChange={setTotal} />
    </Dialog>
  );
}

function Settings({ topic }: { topic: TopicDetails }) {
  const edit = (setting: Setting) => (
    <Action allowed={mayChange(topic)} onClick={() => open(<EditSetting topic={topic} setting={setting} />)}>
      {t('Change')}
    </Action>
  );
  return (
    <Card>
      <Table
        rows={topic.settings.toSorted((a, b) => Number(a.default) - Number(b.default))}
        keyOf={(setting) => setting.name}
        empty={t('You are not authorized to do this.')}
        columns={[
          { title: t('Setting'), cell: (setting) => setting.name },
          { title: t('Value'), cell: (setting) => setting.value },
          {
            title: t('Origin'),
            width: '9rem',
            cell: (setting) => (setting.default ? t('Default') : <strong>{t('This topic')}</strong>),
          },
          { title: t('Action'), width: '7rem', kind: 'number', cell: edit },
        ]}
      />
    </Card>
  );
}

function EditSetting({ topic, setting }: { topic: Topic; setting: Setting }) {
  const [value, setValue] = useState(setting.value);
  return (
    <Dialog
      title={t('Change')}
      action={t('Save')}
      onSubmit={() => change(topic, { settings: { [setting.name]: value || null } })}
    >
      {/^(retention|cleanup)\./.test(setting.name) && (
        <p>{t('Records that the new value does not keep are deleted for good.')}</p>
      )}
      <Input label={setting.name} hint={t('Leave it empty for the default.')} value={value} onChange={setValue} />
    </Dialog>
  );
}
