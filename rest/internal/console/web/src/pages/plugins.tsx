import { path, query, session } from '../lib/api';
import { t } from '../lib/language';
import { usePoll } from '../lib/poll';
import { link, parameter } from '../lib/route';
import type { Definition, Page, Plugin } from '../lib/types';
import { Card, Filter, Loaded, Title, Warnings } from '../parts/basics';
import { typeOf } from '../parts/health';
import { Name, Table } from '../parts/table';

export function PluginsPage() {
  const plugins = usePoll<Page<Plugin>>('/api/v1/plugins', 10000);
  return (
    <>
      <Title text={t('Plugins')} />
      <Warnings of={plugins.data?.warnings} />
      <Loaded from={plugins}>
        {({ items }) => (
          <Card>
            <Table
              rows={items}
              empty={t('No plugin is installed. Copy one into the folder that plugin.path names.')}
              columns={[
                {
                  title: t('Name'),
                  width: '22%',
                  cell: ({ name }) => <Name text={name} href={link('plugins', name)} />,
                },
                { title: t('Kind'), width: '6rem', cell: typeOf },
                { title: t('Version'), width: '8rem', cell: (plugin) => plugin.version },
                { title: t('Description'), kind: 'wrap', cell: (plugin) => plugin.doc },
              ]}
            />
          </Card>
        )}
      </Loaded>
    </>
  );
}

export function PluginPage({ name }: { name: string }) {
  const plugin = usePoll<Page<Plugin>>('/api/v1/plugins').data?.items.find((plugin) => plugin.name === name);
  const definitions = usePoll<Definition[]>(path`/connector-plugins/${name}/config`);
  const matches = (d: Definition) =>
    `${d.name} ${d.documentation}`.toLowerCase().includes(parameter('q').toLowerCase());

  return (
    <>
      <Title text={name} parent={[t('Plugins'), link('plugins')]}>
        <a class="button" href={link('connectors') + query({ plugin: name })}>
          {t('Its connectors')}
        </a>
        {session.value!.may_create && (
          <a class="button primary" href={link('new', name)}>
            {t('New connector')}
          </a>
        )}
      </Title>
      <Card>
        <dl class="facts">
          <dt>{t('Description')}</dt>
          <dd>{plugin?.doc}</dd>
          <dt>{t('Version')}</dt>
          <dd>{plugin?.version}</dd>
          <dt>{t('Other names')}</dt>
          <dd>{plugin?.aliases.join(', ')}</dd>
          <dt>{t('File')}</dt>
          <dd>{plugin?.path}</dd>
        </dl>
      </Card>
      <Card title={t('Settings')} actions={<Filter label={t('Find a setting')} />}>
        <Loaded from={definitions}>
          {(all) => (
            <Table
              rows={all.filter(matches)}
              empty={t('Nothing matches.')}
              columns={[
                { title: t('Setting'), width: '28%', kind: 'wrap', cell: (d) => <code>{d.name}</code> },
                {
                  title: t('Default'),
                  width: '13%',
                  cell: (d) => (d.required ? t('required') : d.type !== 'PASSWORD' && d.default_value),
                },
                { title: t('Description'), kind: 'wrap', cell: (d) => d.documentation },
              ]}
            />
          )}
        </Loaded>
      </Card>
    </>
  );
}
