// Changes to the rules of a pipeline file. A table follows the first rule that matches it, so the rule for one table is put
// before the patterns.
import type { PipelineFile, Rule } from './pipeline';

export const everyTable: Rule = { match: '*' };

export const isPattern = (rule: Rule) => /[*?]/.test(rule.match);

/** isPlain reports whether a rule only selects tables, and does not change them. */
export const isPlain = ({ match, ...changes }: Rule) => Object.values(changes).every((value) => value === undefined);

/** rulesOf returns the rules that are in effect. A file without any copies all tables, unless it has documents. */
export const rulesOf = (file: PipelineFile) => file.tables ?? (file.documents ? [] : [everyTable]);

const bareName = (table: string) => table.slice(table.indexOf('.') + 1);

/** matches follows tablestream.Matches: a pattern without a dot is compared with the name without its schema. */
function matches(rule: Rule, table: string) {
  const bare = bareName(table);
  if (!isPattern(rule)) return rule.match === table || rule.match === bare;

  const escaped = rule.match.replace(/[\\^$.+()[\]{}|]/g, '\\$&');
  const pattern = new RegExp(`^${escaped.replace(/\*+/g, '.*').replaceAll('?', '.')}$`, 'su');
  return pattern.test(bare) || (rule.match.includes('.') && pattern.test(table));
}

/** ruleFor returns the rule that a table follows. Without one, the table is not copied. */
export const ruleFor = (rules: Rule[], table: string) => rules.find((rule) => matches(rule, table));

/** withTables adds a rule for each table that has none yet. It does not compare every table with every rule. */
export function withTables(rules: Rule[], tables: string[]) {
  const named = new Set(rules.map((rule) => rule.match));
  const patterns = rules.filter(isPattern);
  const isCopied = (table: string) => named.has(table) || named.has(bareName(table)) || ruleFor(patterns, table);
  return [...rules, ...tables.filter((table) => !isCopied(table)).map((match) => ({ match }))];
}

/** Treatment is what happens to the values of a column. They are copied as they are with "". */
export type Treatment = '' | 'hash' | 'null' | 'exclude';

/** isSameColumn ignores case, as the source does when it hides a column. */
const isSameColumn = (a: string, b: string) => a.toLowerCase() === b.toLowerCase();

export function treatmentOf(rule: Rule, column: string): Treatment {
  if (rule.exclude?.some((name) => isSameColumn(name, column))) return 'exclude';
  const mask = Object.entries(rule.mask ?? {}).find(([name]) => isSameColumn(name, column));
  return (mask?.[1] ?? '') as Treatment;
}

/**
 * withTreatment changes a column of a table that is copied. A pattern that only selects tables stays as it is, and the table
 * gets a rule of its own. Any other rule is changed itself, since its tables may be merged.
 */
export function withTreatment(rules: Rule[], table: string, column: string, treatment: Treatment) {
  const rule = ruleFor(rules, table)!;
  const exclude = (rule.exclude ?? []).filter((name) => !isSameColumn(name, column));
  const masks = Object.entries(rule.mask ?? {}).filter(([name]) => !isSameColumn(name, column));
  if (treatment === 'exclude') exclude.push(column);
  else if (treatment) masks.push([column, treatment]);

  const changed: Rule = {
    ...rule,
    exclude: exclude.length ? exclude : undefined,
    mask: masks.length ? Object.fromEntries(masks) : undefined,
  };
  const at = rules.indexOf(rule);
  return isPattern(rule) && isPlain(rule)
    ? rules.toSpliced(at, 0, { ...changed, match: table })
    : rules.with(at, changed);
}
