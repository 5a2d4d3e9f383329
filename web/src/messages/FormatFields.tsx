import { SelectField } from '../ui';
import type { Formats } from './record';

/** The part of the formats that is in the page's address. */
type Choice = Pick<Formats, 'keyFormat' | 'valueFormat'>;

const FORMATS = Object.entries({ auto: 'Detect', text: 'Text', hex: 'Hex', integer: 'Integer' }).map(([value, label]) => ({
  value,
  label,
}));

/** Returns what a request needs for decoding the records of a topic. */
export function useFormats(_topic: string, { keyFormat, valueFormat }: Choice): Formats {
  return { keyFormat, valueFormat };
}

export function FormatFields({ choice, onChange }: { topic: string; choice: Choice; onChange: (change: Partial<Choice>) => void }) {
  return (
    <>
      <SelectField label="Key format" options={FORMATS} value={choice.keyFormat} onChange={(keyFormat) => onChange({ keyFormat })} />
      <SelectField
        label="Value format"
        options={FORMATS}
        value={choice.valueFormat}
        onChange={(valueFormat) => onChange({ valueFormat })}
      />
    </>
  );
}
