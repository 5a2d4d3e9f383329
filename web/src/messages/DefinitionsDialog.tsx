import { useMutation, useQuery } from '@tanstack/react-query';
import { FilePlus, FolderPlus, X } from 'lucide-react';
import { useRef, useState } from 'react';
import { Button, CancelButton, Dialog, ErrorNotice, formatBytes, Row, SelectField, Table } from '../ui';
import { describe, type ProtoFile, useDefinitions } from './definitions';

/** The server's limit. It is checked here too, so that a huge file is not read. */
const MAX_BYTES = 1 << 20;

const sizeOf = ({ content }: ProtoFile) => atob(content).length;

async function readFile(file: File): Promise<ProtoFile> {
  const bytes = new Uint8Array(await file.arrayBuffer());
  return { name: file.webkitRelativePath || file.name, content: btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join('')) };
}

export function DefinitionsDialog({ topic, onClose }: { topic: string; onClose: () => void }) {
  const { stored, save } = useDefinitions(topic);
  const [files, setFiles] = useState(stored?.files ?? []);
  const [keyMessage, setKeyMessage] = useState(stored?.keyMessage ?? '');
  const [valueMessage, setValueMessage] = useState(stored?.valueMessage ?? '');
  const compiled = useQuery({
    queryKey: ['definitions', files],
    queryFn: ({ signal }) => describe({ format: 'protobuf', files }, signal),
    enabled: files.length > 0,
  });
  const messages = compiled.data?.messages ?? [];
  const known = (message: string) => (messages.includes(message) ? message : '');
  const options = (none: string) => [{ value: '', label: none }, ...messages];
  const add = useMutation({
    async mutationFn(chosen: File[]) {
      if (chosen.length === 0) throw new Error('The directory has no .proto file.');
      const size = chosen.reduce((sum, file) => sum + file.size, 0);
      if (size > MAX_BYTES) throw new Error(`The files have ${formatBytes(size)}. The limit is ${formatBytes(MAX_BYTES)}.`);
      const added = await Promise.all(chosen.map(readFile));
      setFiles((old) => [...old.filter(({ name }) => !added.some((file) => file.name === name)), ...added]);
    },
  });
  const apply = useMutation({
    mutationFn: async () =>
      save(files.length === 0 ? undefined : { files, messages, keyMessage: known(keyMessage), valueMessage: known(valueMessage) }),
    onSuccess: onClose,
  });
  return (
    <Dialog
      title="Protobuf definitions"
      wide
      onClose={onClose}
      footer={
        <>
          <CancelButton />
          <Button kind="primary" disabled={files.length > 0 && !compiled.data} onClick={() => apply.mutate()}>
            Apply
          </Button>
        </>
      }
    >
      <div className="muted">
        For records without a schema registry. Add .proto files with their imports, or a descriptor set. They are kept in this browser, for
        this topic.
      </div>
      <div className="actions">
        <FileButton label="Add files" onChoose={add.mutate} />
        <FileButton label="Add a directory" directory onChoose={(all) => add.mutate(all.filter(({ name }) => /\.proto$/i.test(name)))} />
        {files.length > 0 && <Button onClick={() => setFiles([])}>Remove all</Button>}
      </div>
      <ErrorNotice error={add.error ?? compiled.error ?? apply.error} />
      {files.length > 0 && (
        <>
          <Row>
            <SelectField
              label="Key message"
              options={options('Not Protobuf')}
              value={known(keyMessage)}
              onChange={setKeyMessage}
              disabled={!compiled.data}
            />
            <SelectField
              label="Value message"
              options={options('Not Protobuf')}
              value={known(valueMessage)}
              onChange={setValueMessage}
              disabled={!compiled.data}
            />
          </Row>
          <Table
            label="Files"
            rows={files}
            rowKey={(file) => file.name}
            columns={[
              { header: 'File', cell: (file) => <code>{file.name}</code> },
              { header: 'Size', right: true, cell: (file) => formatBytes(sizeOf(file)) },
              {
                header: 'Remove',
                right: true,
                width: '90px',
                cell: (file) => (
                  <Button
                    kind="ghost"
                    icon={X}
                    label={`Remove ${file.name}`}
                    onClick={() => setFiles(files.filter((other) => other !== file))}
                  />
                ),
              },
            ]}
          />
        </>
      )}
    </Dialog>
  );
}

function FileButton({ label, directory, onChoose }: { label: string; directory?: boolean; onChoose: (files: File[]) => void }) {
  const input = useRef<HTMLInputElement>(null);
  return (
    <>
      <Button icon={directory ? FolderPlus : FilePlus} onClick={() => input.current!.click()}>
        {label}
      </Button>
      <input
        ref={input}
        type="file"
        multiple
        hidden
        {...(directory && { webkitdirectory: '' })}
        onChange={({ target }) => {
          if (target.files?.length) onChoose([...target.files]);
          target.value = ''; // so that a corrected file can be chosen again
        }}
      />
    </>
  );
}
