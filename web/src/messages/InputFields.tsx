import { keepPreviousData, useQuery } from '@tanstack/react-query';
import { Button, Notice, Row, SelectField, TextArea, TextField, useSession } from '../ui';
import { describe, useDefinitions } from './definitions';
import { hasSchema, type Input, inputOf, isConverted, isUnchanged, lossOf } from './draft';
import { FORMAT_NAMES, schemaName } from './record';

export const PLAIN_FORMATS = Object.entries({ text: 'Text', json: 'JSON', hex: 'Hex', base64: 'Base64', null: 'Null' }).map(
  ([value, label]) => ({ value, label }),
);

interface Props {
  topic: string;
  label: 'Key' | 'Value';
  input: Input;
  /** Why consumers may be unable to read it. */
  warning?: string;
  onChange: (input: Input) => void;
}

/** The fields of the key or the value in the form for producing. */
export function InputFields({ topic, label, input, warning, onChange }: Props) {
  const { stored } = useDefinitions(topic);
  const { format, subject, schemaId, schemaGuid, message, original } = input;
  const selected = { format, subject, schemaId, schemaGuid, message, files: format === 'protobuf' ? stored?.files : undefined };
  const described = format === 'protobuf' || (format === 'registry' && subject !== '');
  const encoding = useQuery({
    queryKey: ['encoding', selected],
    queryFn: ({ signal }) => describe(selected, signal),
    enabled: described,
    placeholderData: keepPreviousData,
  });
  const schema = described ? encoding.data : undefined;
  const pinned = schemaId !== undefined || schemaGuid !== undefined;
  const shownMessage = message ?? schema?.message;
  const loss = lossOf(input);
  const formats = [
    ...(label === 'Key' ? [{ value: 'auto', label: 'Text, or null if empty' }] : []),
    ...PLAIN_FORMATS,
    { value: 'msgpack', label: 'MessagePack' },
    ...(stored ? [{ value: 'protobuf', label: 'Protobuf definitions' }] : []),
    ...(useSession().registry ? [{ value: 'registry', label: 'Schema registry' }] : []),
  ];
  function changeFormat(next: string) {
    const first = original && inputOf(original);
    const uploaded = (label === 'Key' ? stored?.keyMessage : stored?.valueMessage) || stored?.messages[0];
    if (first?.format === next) onChange({ ...first, subject, text: input.text });
    else onChange({ format: next, text: input.text, subject, original, message: next === 'protobuf' ? uploaded : undefined });
  }
  const hints = [
    isConverted(format) && `JSON, which is converted to ${schema ? FORMAT_NAMES[schema.format] : 'the chosen format'}.`,
    isConverted(format) && label === 'Key' && !original && 'Leave it empty for a null key.',
    format !== 'null' && isUnchanged(input) && 'Not edited, so its bytes are kept.',
  ].filter(Boolean);
  return (
    <div className="message-part">
      <div className="produce-part">
        <TextArea
          label={label}
          rows={label === 'Key' ? 2 : 7}
          value={input.text}
          disabled={format === 'null'}
          onChange={(text) => onChange({ ...input, text })}
          hint={hints.join(' ')}
          error={described && encoding.error?.message}
        />
        <div className="message-part">
          <SelectField label={`${label} format`} options={formats} value={format} onChange={changeFormat} />
          {schema?.example && (
            <Button disabled={encoding.isPlaceholderData} onClick={() => onChange({ ...input, text: schema.example })}>
              Insert an example {label.toLowerCase()}
            </Button>
          )}
        </div>
      </div>
      {(format === 'registry' || format === 'protobuf') && (
        <Row>
          {format === 'registry' && original && hasSchema(original) && (
            <SelectField
              label={`${label} schema`}
              options={[
                { value: 'record', label: `${schemaName(original)}, as in the record` },
                { value: 'latest', label: 'The latest of a subject' },
              ]}
              value={pinned ? 'record' : 'latest'}
              onChange={(choice) => {
                const from = choice === 'record' ? original : undefined;
                onChange({ ...input, schemaId: from?.schemaId, schemaGuid: from?.schemaGuid, message: original.message });
              }}
            />
          )}
          {format === 'registry' && !pinned && (
            <TextField
              label={`${label} subject`}
              required
              value={subject ?? ''}
              onChange={(next) => onChange({ ...input, subject: next, message: undefined })}
            />
          )}
          {shownMessage && (
            <SelectField
              label={`${label} message`}
              options={[...new Set([...(schema?.messages ?? []), shownMessage])]}
              value={shownMessage}
              onChange={(next) => onChange({ ...input, message: next })}
            />
          )}
        </Row>
      )}
      {loss && format !== 'null' && (
        <Notice tone="warn" title={`The text does not show all of the ${label.toLowerCase()}`}>
          {loss}
        </Notice>
      )}
      {warning && (
        <Notice tone="warn" title="Consumers that use the schema registry will fail on this record">
          {warning}
        </Notice>
      )}
    </div>
  );
}
