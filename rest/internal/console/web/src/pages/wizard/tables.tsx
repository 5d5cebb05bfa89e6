import { useState } from 'preact/hooks';
import { messageOf } from '../../lib/api';
import { bytes, count, none } from '../../lib/format';
import { t, type Text } from '../../lib/language';
import type { PipelineFile, Plan, PlannedTable, Rule } from '../../lib/pipeline';
import { parameter } from '../../lib/route';
import { everyTable, isPattern, isPlain, ruleFor, rulesOf, type Treatment, treatmentOf } from '../../lib/rules';
import { withTables, withTreatment } from '../../lib/rules';
import { Action, Card, Choice, Code, Dialog, Filter, Input, open, Pager, pageSize } from '../../parts/basics';
import { Table } from '../../parts/table';

interface Props {
  file: PipelineFile;
  stored?: PipelineFile;
  onChange(file: PipelineFile): void;
}

const treatments: Record<Treatment, Text> = {
  '': 'Copy as it is',
  hash: 'Hash',
  null: 'Replace by null',
  exclude: 'Leave out',
};

/** selectPage returns the items whose names pass the filter in the address, and those of them that are on the present page. */
export function selectPage<T extends { name: string }>(all: T[]) {
  const text = parameter('q').toLowerCase();
  const offset = Number(parameter('offset'));
  const matching = all.filter(({ name }) => name.toLowerCase().includes(text));
  return { matching, shown: matching.slice(offset, offset + pageSize) };
}

export const sizeOf = (table: { bytes: number }) => (table.bytes < 0 ? none : bytes(table.bytes));

/** TablesStep selects tables and hides columns, by changing the rules of the file. */
export function TablesStep({ file, stored, catalog, onChange }: Props & { catalog: Plan }) {
  const [opened, setOpened] = useState('');
  const rules = rulesOf(file);
  const setRules = (tables: Rule[]) => onChange({ ...file, tables });
  const takesAll = rules.some((rule) => rule.match === '*');
  const patterns = rules.filter((rule) => isPattern(rule) && rule.match !== '*');
  const { matching, shown } = selectPage(catalog.tables);
  const names = matching.map(({ name }) => name);
  const shownRules = new Map(shown.map(({ name }) => [name, ruleFor(rules, name)]));

  // The masks of a rule go with it, and its tables may then be copied unmasked by another rule or in a document.
  function remove(removed: Rule[]) {
    const apply = () => setRules(rules.filter((rule) => !removed.includes(rule)));
    if (removed.every(isPlain)) apply();
    else open(<RemoveDialog rules={removed} onRemove={apply} />);
  }

  function checkboxOf({ name }: PlannedTable) {
    const rule = shownRules.get(name);
    const isSelectedByPattern = takesAll || ruleFor(patterns, name) !== undefined;
    return (
      <input
        type="checkbox"
        aria-label={t('Select {name}', { name })}
        checked={rule !== undefined}
        disabled={isSelectedByPattern}
        onChange={(event) => {
          if (!rule) return setRules([...rules, { match: name }]);
          if (!isPlain(rule)) event.currentTarget.checked = true; // until the user has confirmed
          remove([rule]);
        }}
      />
    );
  }

  function buttonOf({ name, columns }: PlannedTable) {
    const rule = shownRules.get(name);
    if (!rule || !columns) return null;
    return (
      <button
        type="button"
        aria-label={t('Columns of {name}', { name })}
        aria-expanded={opened === name}
        onClick={() => setOpened(opened === name ? '' : name)}
      >
        {t('Columns')}
      </button>
    );
  }

  function hiddenIn({ name }: PlannedTable) {
    const rule = shownRules.get(name);
    return [...Object.keys(rule?.mask ?? {}), ...(rule?.exclude ?? [])].join(', ');
  }

  function detailOf(table: PlannedTable) {
    if (!shownRules.get(table.name)) return null;
    return [
      table.problem && <p class="cause sentence warn">{table.problem}</p>,
      opened === table.name && <Columns table={table} rules={rules} onChange={setRules} />,
    ];
  }

  return (
    <>
      <Card title={t('Tables')} actions={<Filter label={t('Filter tables')} />}>
        <div class="toolbar">
          <Choice
            label={t('Tables')}
            value={takesAll ? 'all' : 'some'}
            options={[
              ['all', t('All tables, also new ones')],
              ['some', t('Selected tables')],
            ]}
            onChange={(choice) => {
              if (choice === 'some') remove(rules.filter((rule) => rule.match === '*'));
              else if (!takesAll) setRules([...rules, everyTable]);
            }}
          />
          {!takesAll && (
            <>
              <Action onClick={() => setRules(withTables(rules, names))}>{t('Select all')}</Action>
              <Action onClick={() => open(<PatternDialog onAdd={(match) => setRules([...rules, { match }])} />)}>
                {t('Add a pattern')}
              </Action>
            </>
          )}
          {patterns.map((rule) => (
            <button type="button" title={t('Remove')} onClick={() => remove([rule])}>
              {rule.match} ✕
            </button>
          ))}
        </div>
        <Table
          rows={shown}
          keyOf={({ name }) => name}
          empty={catalog.tables.length ? t('Nothing matches.') : t('No table is reported.')}
          columns={[
            { title: t('Copy it'), width: '4.5rem', cell: checkboxOf },
            { title: t('Table'), kind: 'wrap', cell: ({ name }) => name },
            { title: t('Rows'), width: '6.5rem', kind: 'number', cell: ({ rows }) => count(rows) },
            { title: t('Size'), width: '5rem', kind: 'number', cell: sizeOf },
            { title: t('Key'), width: '10%', cell: ({ key }) => key?.join(', ') ?? none },
            { title: t('Hidden columns'), width: '16%', cell: hiddenIn },
            { title: t('Action'), width: '7rem', kind: 'number', cell: buttonOf },
          ]}
          detail={detailOf}
        />
        <Pager total={matching.length} />
      </Card>
      <Documents file={file} stored={stored} onChange={onChange} />
    </>
  );
}

function RemoveDialog({ rules, onRemove }: { rules: Rule[]; onRemove(): void }) {
  return (
    <Dialog title={t('Remove the rule')} action={t('Remove')} danger onSubmit={async () => onRemove()}>
      <p>{t('Its masks and other settings are removed too. They do not come back if you select its tables again.')}</p>
      {rules.map((rule) => (
        <Code text={JSON.stringify(rule, null, 2)} />
      ))}
    </Dialog>
  );
}

function PatternDialog({ onAdd }: { onAdd(pattern: string): void }) {
  const [pattern, setPattern] = useState('');
  const hint = t('* stands for any text, and ? for one character. A pattern also takes tables that are created later.');
  return (
    <Dialog title={t('Add a pattern')} action={t('Add')} onSubmit={async () => onAdd(pattern.trim())}>
      <Input label={t('Pattern')} value={pattern} onChange={setPattern} hint={hint} required />
    </Dialog>
  );
}

function Columns({ table, rules, onChange }: { table: PlannedTable; rules: Rule[]; onChange(rules: Rule[]): void }) {
  const rule = ruleFor(rules, table.name)!;
  const isOffered = (treatment: string, column: string) =>
    !table.key?.includes(column) || ['', 'hash'].includes(treatment);

  return (
    <div class="columns">
      {isPattern(rule) && !isPlain(rule) && (
        <p>{t('This applies to all tables that match {pattern}.', { pattern: rule.match })}</p>
      )}
      {table.columns!.map(({ name, type }) => (
        <label key={name}>
          <select
            aria-label={name}
            value={treatmentOf(rule, name)}
            onChange={(event) =>
              onChange(withTreatment(rules, table.name, name, event.currentTarget.value as Treatment))
            }
          >
            {Object.entries(treatments).map(
              ([value, text]) => isOffered(value, name) && <option value={value}>{t(text)}</option>,
            )}
          </select>
          <span title={name}>
            {name}
            <small>{type}</small>
          </span>
        </label>
      ))}
    </div>
  );
}

function Documents({ file, stored, onChange }: Props) {
  const [text, setText] = useState(file.documents ? JSON.stringify(file.documents, null, 2) : '');
  const label = t('Joined documents as JSON (optional)');

  function edit(field: HTMLTextAreaElement) {
    setText(field.value);

    // A file without rules copies all tables only if it has no documents. A stored pipeline must keep its selection either way.
    const tables = stored ? rulesOf(file) : file.tables;
    try {
      onChange({ ...file, tables, documents: field.value.trim() ? JSON.parse(field.value) : undefined });
      field.setCustomValidity('');
    } catch (error) {
      field.setCustomValidity(messageOf(error)); // the browser then refuses to submit the step
    }
  }

  return (
    <Card title={label}>
      <div class="fields">
        <textarea
          aria-label={label}
          rows={text ? 6 : 1}
          spellcheck={false}
          placeholder='{"orders": {"root": "orders", "embed": {"customer": {"table": "customers"}}}}'
          value={text}
          onInput={(event) => edit(event.currentTarget)}
        />
      </div>
    </Card>
  );
}
