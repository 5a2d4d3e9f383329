import { Columns3, Download, Pause, Play, RefreshCw, Send, Square } from 'lucide-react';
import { useState } from 'react';
import { Button, Empty, ErrorNotice, formatCount, setSearch, Spinner, useLocation } from '../ui';
import { useOpenRecord } from './address';
import { useColumns } from './columns';
import { ColumnsDialog } from './ColumnsDialog';
import { CopyButtons, CopyDialog, type CopyJob } from './CopyDialog';
import { DownloadDialog } from './DownloadDialog';
import { useFormats } from './FormatFields';
import { rowsOf } from './markers';
import { MessageDialog } from './MessageDialog';
import { MessageList } from './MessageList';
import { type Draft, emptyDraft, ProduceDialog } from './ProduceDialog';
import { DEFAULTS, type Form, QueryForm, toQuery } from './QueryForm';
import { omissionsOf, ScanNotices, ScanProgress } from './ScanReport';
import { useSelection } from './selection';
import { type Query, type Scan, useScan } from './stream';
import './messages.css';

export function Messages({ topic, partitions }: { topic: string; partitions: number }) {
  const search = new URLSearchParams(useLocation().search);
  const applied = Object.fromEntries(Object.entries(DEFAULTS).map(([name, value]) => [name, search.get(name) ?? value])) as Form;
  const query = toQuery(applied);
  const formats = useFormats(topic, applied);
  const live = query.from === 'live';
  const [generation, setGeneration] = useState(0);
  const { scan, stop, resume } = useScan(topic, { ...query, ...formats }, generation);
  const selection = useSelection(scan.messages, JSON.stringify([topic, query, generation]));
  const [draft, setDraft] = useState<Draft>();
  const [downloaded, setDownloaded] = useState<{ messages: Scan['messages']; omissions: string[] }>();
  const [copied, setCopied] = useState<CopyJob>();
  const [columns, setColumns] = useColumns(topic);
  const [choosing, setChoosing] = useState(false);
  const { opened, open, close } = useOpenRecord();
  const restart = () => setGeneration(generation + 1);
  const pageIsFull = scan.last?.end === 'complete' || scan.last?.end === 'partial';
  function apply(form: Form) {
    if (JSON.stringify(toQuery(form)) === JSON.stringify(query)) restart();
    setSearch(Object.fromEntries(Object.entries(form).map(([name, value]) => [name, value === DEFAULTS[name as keyof Form] ? '' : value])));
  }
  return (
    <>
      <QueryForm topic={topic} applied={applied} partitions={partitions} onApply={apply} />
      <ErrorNotice error={scan.error} retry={restart} />
      <ScanNotices scan={scan} query={query} onOpen={open} onAllPartitions={() => setSearch({ likely: '' })} />
      <section className="card message-card">
        <header>
          <ScanProgress scan={scan} query={query} />
          <div className="actions">
            {scan.running && (
              <Button icon={live ? Pause : Square} onClick={stop}>
                {live ? 'Pause' : 'Stop'}
              </Button>
            )}
            {!scan.running && live && (
              <Button icon={Play} onClick={() => resume('limit')}>
                Resume
              </Button>
            )}
            {!scan.running && !live && scan.last?.cursor && (
              <>
                <Button onClick={() => resume('limit')}>{pageIsFull ? 'Load more' : 'Continue the search'}</Button>
                {!pageIsFull && <Button onClick={() => resume('end')}>Search to the end</Button>}
              </>
            )}
            {!live && <Button icon={RefreshCw} label="Refresh" onClick={restart} />}
            <Button icon={Columns3} onClick={() => setChoosing(true)}>
              Columns
            </Button>
            <Button
              icon={Download}
              label="Download"
              disabled={scan.messages.length === 0}
              onClick={() => setDownloaded({ messages: scan.messages, omissions: omissionsOf(scan, query) })}
            />
            <Button kind="primary" icon={Send} writes onClick={() => setDraft(emptyDraft(topic))}>
              Produce
            </Button>
          </div>
        </header>
        {scan.messages.length > 0 ? (
          <MessageList
            messages={scan.messages}
            lines={rowsOf(scan, query.from)}
            columns={columns}
            live={live}
            selection={selection}
            onOpen={open}
          />
        ) : (
          <Nothing scan={scan} query={query} />
        )}
        {/* Below the list, so that no row moves under the pointer when it appears. */}
        {selection.positions.length > 0 && (
          <div className="selection-bar" role="group" aria-label="Selected records">
            <b>{formatCount(selection.positions.length)} selected</b>
            <div className="actions">
              <CopyButtons messages={scan.messages.filter(selection.has)} onOpen={setCopied} />
              <Button icon={Download} onClick={() => setDownloaded({ messages: scan.messages.filter(selection.has), omissions: [] })}>
                Download selected
              </Button>
              <Button onClick={selection.clear}>Clear the selection</Button>
            </div>
          </div>
        )}
      </section>
      {opened && (
        <MessageDialog
          topic={topic}
          {...opened}
          formats={formats}
          onClose={close}
          onProduce={(again) => {
            close();
            setDraft(again);
          }}
        />
      )}
      {choosing && <ColumnsDialog messages={scan.messages} columns={columns} onChange={setColumns} onClose={() => setChoosing(false)} />}
      {copied && (
        <CopyDialog topic={topic} {...copied} onWritten={(done) => selection.set(done, false)} onClose={() => setCopied(undefined)} />
      )}
      {draft && (
        <ProduceDialog
          topic={topic}
          partitions={partitions}
          initial={draft}
          onClose={() => setDraft(undefined)}
          onProduced={live ? undefined : restart}
        />
      )}
      {downloaded && (
        <DownloadDialog
          topic={topic}
          {...downloaded}
          committed={query.committed}
          formats={formats}
          onClose={() => setDownloaded(undefined)}
        />
      )}
    </>
  );
}

function Nothing({ scan, query }: { scan: Scan; query: Query }) {
  if (scan.error) return null;
  if (query.from === 'live' && scan.last) {
    const omissions = omissionsOf(scan, query);
    if (omissions.length > 0) return <Empty title="Nothing so far among the records that could be examined">{omissions.join(' ')}</Empty>;
    return <Empty title="Waiting for records">New records appear here while the tail is live.</Empty>;
  }
  if (scan.running) return <Spinner />;
  if (!scan.last) return <Empty title="Stopped before any record was read" />;
  if (scan.last?.cursor) return <Empty title="No match so far">Continue the search, or narrow it to a partition or a time.</Empty>;
  if (omissionsOf(scan, query).length > 0)
    return <Empty title="No match among the records that could be examined">The notices above say what was left out.</Empty>;
  if (query.exactKey && !['json', 'null'].includes(query.exactKey.format))
    return <Empty title="No record matches">The key’s bytes were compared. For a key that has a schema, choose “Exact JSON”.</Empty>;
  if (query.exactKey || query.key + query.value + query.header + query.expression !== '')
    return <Empty title="No record matches">Change the filters, or search from another start.</Empty>;
  if (query.from === 'offset' || query.from === 'time') return <Empty title="No records from there on">Choose an earlier start.</Empty>;
  return <Empty title="No records">Choose “Produce” to write one, or “Live tail” to wait for some.</Empty>;
}
