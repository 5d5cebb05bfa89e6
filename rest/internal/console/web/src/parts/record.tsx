import { indent } from '../lib/format';
import { t } from '../lib/language';
import type { Header } from '../lib/types';
import { Code } from './basics';
import { Table } from './table';

/** RecordContent shows the parts of a record. The key and the value are texts of JSON. */
export function RecordContent(props: { keyText: string; valueText: string; headers: Header[] }) {
  return (
    <>
      <h3>{t('Key')}</h3>
      <Code text={indent(props.keyText)} />
      <h3>{t('Value')}</h3>
      <Code text={indent(props.valueText)} />
      <Table
        rows={props.headers}
        columns={[
          { title: t('Header'), width: '35%', cell: (header) => header.name },
          { title: t('Value'), kind: 'wrap', cell: (header) => JSON.stringify(header.value) },
        ]}
      />
    </>
  );
}
