import { type ComponentChildren, Fragment, toChildArray } from 'preact';
import { parameter, setParameters } from '../lib/route';
import { Empty } from './basics';

/** Column describes a column. Its width does not depend on the rows, so that nothing moves when they change. */
export interface Column<Row> {
  title: ComponentChildren;
  cell(row: Row): ComponentChildren;
  width?: string; // without one, it shares the rest
  kind?: 'number' | 'wrap' | 'code';
  sort?: string; // the value of the parameter sort
}

export function Table<Row>(props: {
  rows: Row[];
  columns: Column<NoInfer<Row>>[];
  keyOf?(row: Row): string;
  empty?: ComponentChildren;
  detail?(row: Row): ComponentChildren; // what is too long for a column, and gets a line of its own below the row
}) {
  if (!props.rows.length) return props.empty ? <Empty>{props.empty}</Empty> : null;

  return (
    <table>
      <thead>
        <tr>
          {props.columns.map(({ title, width, kind, sort }) => (
            <th class={kind} style={{ width }}>
              {sort ? (
                <button aria-pressed={sort === parameter('sort')} onClick={() => setParameters({ sort, offset: '' })}>
                  {title}
                </button>
              ) : (
                title
              )}
            </th>
          ))}
        </tr>
      </thead>
      <tbody>
        {props.rows.map((row) => (
          <Fragment key={props.keyOf?.(row)}>
            <tr>
              {props.columns.map(({ cell, kind }) => {
                const content = cell(row);
                return (
                  <td class={kind} title={typeof content === 'string' && !kind ? content : undefined}>
                    {content}
                  </td>
                );
              })}
            </tr>
            <Detail columns={props.columns.length}>{props.detail?.(row)}</Detail>
          </Fragment>
        ))}
      </tbody>
    </table>
  );
}

function Detail({ columns, children }: { columns: number; children: ComponentChildren }) {
  if (!toChildArray(children).some(Boolean)) return null;
  return (
    <tr class="detail">
      <td colSpan={columns}>{children}</td>
    </tr>
  );
}

/** Name is a link whose text may be too long for its place. */
export const Name = ({ text, href }: { text: string; href: string }) => (
  <a class="name" href={href} title={text}>
    {text}
  </a>
);
