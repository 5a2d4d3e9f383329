import { FileCode } from 'lucide-react';
import { useState } from 'react';
import { Button, plural, SelectField } from '../ui';
import { useDefinitions } from './definitions';
import { DefinitionsDialog } from './DefinitionsDialog';
import type { Formats } from './record';

/** The part of the formats that is in the page's address. */
type Choice = Pick<Formats, 'keyFormat' | 'valueFormat'>;

const FORMATS = Object.entries({
  auto: 'Detect',
  text: 'Text',
  hex: 'Hex',
  integer: 'Integer',
  msgpack: 'MessagePack',
  registry: 'Schema registry',
}).map(([value, label]) => ({ value, label }));

/** Returns what a request needs for decoding the records of a topic. It can be too large for an address. */
export function useFormats(topic: string, { keyFormat, valueFormat }: Choice): Formats {
  const { stored } = useDefinitions(topic);
  const protobuf = stored && { files: stored.files, keyMessage: stored.keyMessage, valueMessage: stored.valueMessage };
  return { keyFormat, valueFormat, protobuf };
}

export function FormatFields({ topic, choice, onChange }: { topic: string; choice: Choice; onChange: (change: Partial<Choice>) => void }) {
  const { stored } = useDefinitions(topic);
  const [open, setOpen] = useState(false);
  return (
    <>
      <SelectField label="Key format" options={FORMATS} value={choice.keyFormat} onChange={(keyFormat) => onChange({ keyFormat })} />
      <SelectField
        label="Value format"
        options={FORMATS}
        value={choice.valueFormat}
        onChange={(valueFormat) => onChange({ valueFormat })}
      />
      <Button icon={FileCode} onClick={() => setOpen(true)}>
        Protobuf definitions{stored && ` (${plural(stored.files.length, 'file')})`}
      </Button>
      {open && <DefinitionsDialog topic={topic} onClose={() => setOpen(false)} />}
    </>
  );
}
