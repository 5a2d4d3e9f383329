import {
  type ColumnDef,
  createSortedRowModel,
  type RowData,
  rowSortingFeature,
  type SortingState,
  tableFeatures,
  useTable,
} from '@tanstack/react-table';
import { ArrowDown, ArrowUp, ChevronLeft, ChevronRight, ChevronsUpDown } from 'lucide-react';
import { type ReactNode, useEffect, useState } from 'react';
import { Button } from './button';
import { formatCount } from './format';
import { setSearch, useSearch } from './router';

const PAGE_ROWS = 50;

export interface Column<T> {
  /** Empty for a column of buttons. */
  header: string;
  cell: (row: T) => ReactNode;
  /** Sorts in the browser. */
  sort?: (row: T) => string | number;
  /** Sorts on the server. */
  sortKey?: string;
  right?: boolean;
  /** A narrow window leaves the column out. Another column or page must have its content. */
  optional?: boolean;
  width?: number | string;
}

/** The page and order of a table that the server pages, kept in the query string. */
export function usePaging() {
  const page = Math.max(0, Math.floor(Number(useSearch('page', '1')[0])) - 1 || 0);
  const [sort] = useSearch('sort');
  const desc = useSearch('desc')[0] === 'true';
  return { page, params: { offset: page * PAGE_ROWS, limit: PAGE_ROWS, sort, desc } };
}

interface TableProps<T> {
  label: string;
  rows: T[];
  rowKey: (row: T) => string | number;
  columns: Column<T>[];
  empty?: ReactNode;
  paging?: ReturnType<typeof usePaging>;
  total?: number;
}

const features = tableFeatures({ rowSortingFeature, sortedRowModel: createSortedRowModel() });
const collator = new Intl.Collator('en', { numeric: true });
const compare = (a: string | number, b: string | number) =>
  typeof a === 'number' && typeof b === 'number' ? a - b : collator.compare(String(a), String(b));
const classOf = <T,>({ right, optional }: Column<T>) => [right && 'right', optional && 'optional'].filter(Boolean).join(' ') || undefined;
const setServerPage = (page: number) => setSearch({ page: page > 0 ? String(page + 1) : '' });

export function Table<T extends RowData>({ label, rows, rowKey, columns, empty, paging, total = rows.length }: TableProps<T>) {
  const [ownPage, setOwnPage] = useState(0);
  const [ownSorting, setOwnSorting] = useState<SortingState>([]);
  const idOf = (column: Column<T>, i: number) => column.sortKey ?? String(i);
  const table = useTable({
    features,
    data: rows,
    columns: columns.map((column, i): ColumnDef<typeof features, T> => ({
      id: idOf(column, i),
      accessorFn: (row) => column.sort?.(row),
      sortFn: (a, b, id) => compare(a.getValue(id), b.getValue(id)),
    })),
    state: { sorting: ownSorting },
    autoResetAll: false,
  });
  const lastPage = Math.max(0, Math.ceil(total / PAGE_ROWS) - 1);
  const pastEnd = paging !== undefined && paging.page > lastPage;
  useEffect(() => {
    if (pastEnd) setServerPage(lastPage);
  }, [pastEnd, lastPage]);
  if (total === 0 && empty) return empty;

  const page = Math.min(paging?.page ?? ownPage, lastPage);
  const setPage = paging ? setServerPage : setOwnPage;
  const shown = paging
    ? rows
    : table
        .getRowModel()
        .rows.slice(page * PAGE_ROWS, (page + 1) * PAGE_ROWS)
        .map((row) => row.original);
  const order = paging ? { id: paging.params.sort, desc: paging.params.desc } : ownSorting[0];
  const sortBy = (id: string, column: Column<T>) => {
    const desc = order?.id === id ? !order.desc : Boolean(column.right);
    if (paging) setSearch({ sort: id, desc: desc ? 'true' : '' });
    else setOwnSorting([{ id, desc }]);
    setPage(0);
  };
  return (
    <div className="table">
      <div className="table-scroll" tabIndex={0} role="group" aria-label={`${label} table`}>
        <table aria-label={label}>
          <thead>
            <tr>
              {columns.map((column, i) => {
                const id = idOf(column, i);
                const direction = order?.id !== id ? undefined : order.desc ? 'descending' : 'ascending';
                const Icon = direction === undefined ? ChevronsUpDown : direction === 'ascending' ? ArrowUp : ArrowDown;
                return (
                  <th key={id} scope="col" aria-sort={direction} className={classOf(column)} style={{ width: column.width }}>
                    {(paging ? column.sortKey : column.sort) ? (
                      <button type="button" onClick={() => sortBy(id, column)}>
                        {column.header}
                        <Icon size={12} aria-hidden />
                      </button>
                    ) : (
                      column.header || <span className="hidden-label">Actions</span>
                    )}
                  </th>
                );
              })}
            </tr>
          </thead>
          <tbody>
            {shown.map((row) => (
              <tr key={rowKey(row)}>
                {columns.map((column, i) => (
                  <td key={i} className={classOf(column)}>
                    {column.cell(row)}
                  </td>
                ))}
              </tr>
            ))}
          </tbody>
        </table>
      </div>
      {lastPage > 0 && (
        <div className="pager">
          <span>
            {formatCount(page * PAGE_ROWS + 1)}–{formatCount(Math.min(total, (page + 1) * PAGE_ROWS))} of {formatCount(total)}
          </span>
          <Button icon={ChevronLeft} label="Previous page" disabled={page === 0} onClick={() => setPage(page - 1)} />
          <Button icon={ChevronRight} label="Next page" disabled={page === lastPage} onClick={() => setPage(page + 1)} />
        </div>
      )}
    </div>
  );
}
