import { diffLines } from 'diff';
import { useMemo, useState } from 'preact/hooks';
import { call, path } from '../lib/api';
import { indent } from '../lib/format';
import { t } from '../lib/language';
import { usePoll } from '../lib/poll';
import { link, parameter, setParameters } from '../lib/route';
import {
  Action,
  Card,
  Code,
  Dialog,
  Figure,
  Filter,
  Loaded,
  open,
  Pager,
  pageSize,
  Select,
  Title,
} from '../parts/basics';
import { Name, Table } from '../parts/table';

export function SchemasPage() {
  const subjects = usePoll<string[]>('/subjects', 10000);
  const found = subjects.data?.filter((name) => name.toLowerCase().includes(parameter('q').toLowerCase())) ?? [];
  const offset = Number(parameter('offset'));

  return (
    <>
      <Title text={t('Schemas')} />
      <div class="toolbar">
        <Filter label={t('Filter by name')} />
      </div>
      <Loaded from={subjects}>
        {() => (
          <Card>
            <Table
              rows={found.slice(offset, offset + pageSize)}
              keyOf={(name) => name}
              empty={parameter('q') ? t('Nothing matches.') : t('No schema that you may see is registered yet.')}
              columns={[{ title: t('Subject'), cell: (name) => <Name text={name} href={link('schemas', name)} /> }]}
            />
            <Pager total={found.length} />
          </Card>
        )}
      </Loaded>
    </>
  );
}

interface Version {
  id: number;
  version: number;
  schemaType?: string;
  schema: string;
}

const textOf = ({ schema, schemaType }: Version) => (schemaType === 'PROTOBUF' ? schema : indent(schema));

export function SchemaPage({ subject }: { subject: string }) {
  const versionsPath = path`/subjects/${subject}/versions`;
  const versions = usePoll<number[]>(versionsPath, 10000);
  const number = Number(parameter('version')) || versions.data?.at(-1);
  const earlier = versions.data?.findLast((other) => other < number!);
  const shown = usePoll<Version>(number ? `${versionsPath}/${number}` : undefined);
  const before = usePoll<Version>(earlier ? `${versionsPath}/${earlier}` : undefined).data;
  const level = usePoll<{ compatibilityLevel: string }>(path`/config/${subject}?defaultToGlobal=true`).data
    ?.compatibilityLevel;

  return (
    <>
      <Title text={subject} parent={[t('Schemas'), link('schemas')]}>
        {level && (
          <Action onClick={() => open(<EditLevel subject={subject} level={level} />)}>
            {t('Change the compatibility')}
          </Action>
        )}
      </Title>
      <Loaded from={versions.error ? { error: versions.error } : shown}>
        {(version) => (
          <>
            <div class="figures">
              <Figure label={t('Format')} value={version.schemaType ?? 'AVRO'} />
              <Figure label={t('Id')} value={String(version.id)} />
              <Figure label={t('Compatibility')} value={level ?? ''} />
            </div>
            <div class="toolbar">
              <Select
                label={t('Version')}
                value={String(number)}
                options={versions.data?.toReversed().map((n) => [String(n), String(n)]) ?? []}
                onChange={(version) => setParameters({ version })}
              />
            </div>
            {earlier && before?.version === earlier ? (
              <Card title={t('With the changes since version {number}', { number: earlier })}>
                <Difference before={textOf(before)} after={textOf(version)} />
              </Card>
            ) : (
              <Card>
                <Code text={textOf(version)} />
              </Card>
            )}
          </>
        )}
      </Loaded>
    </>
  );
}

/** Difference marks the lines that differ, or all if that would take too long. */
function Difference({ before, after }: { before: string; after: string }) {
  const changes = useMemo(() => diffLines(before, after, { timeout: 500 }), [before, after]);
  const signed = (text: string, sign: string) => text.replace(/\n$/, '').replace(/^/gm, sign + ' ') + '\n';

  return (
    <pre tabIndex={0}>
      {!changes && (
        <>
          <del>{signed(before, '-')}</del>
          <ins>{signed(after, '+')}</ins>
        </>
      )}
      {changes?.map(({ value, added, removed }) =>
        added ? <ins>{signed(value, '+')}</ins> : removed ? <del>{signed(value, '-')}</del> : signed(value, ' '),
      )}
    </pre>
  );
}

const levels = ['NONE', 'BACKWARD', 'BACKWARD_TRANSITIVE', 'FORWARD', 'FORWARD_TRANSITIVE', 'FULL', 'FULL_TRANSITIVE'];

function EditLevel({ subject, level }: { subject: string; level: string }) {
  const [compatibility, setCompatibility] = useState(level);
  return (
    <Dialog
      title={t('Change the compatibility')}
      action={t('Save')}
      onSubmit={() => call('PUT', path`/config/${subject}`, { compatibility })}
    >
      <Select
        label={t('Compatibility')}
        value={compatibility}
        options={levels.map((l) => [l, l])}
        onChange={setCompatibility}
      />
    </Dialog>
  );
}
